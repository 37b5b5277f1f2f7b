import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { freePorts } from '../rig/ports.ts'
import { dnsServer } from '../rig/replicas/dnsServer.ts'
import type { Settings } from './application.ts'
import { plainHost, poorHost } from './host.ts'
import { install } from './install.ts'
import { Pod } from './pod.ts'
import { ENDLESS_MS, Traffic } from './traffic.ts'

const NAME = 'peers.test'
const PATIENCE_MS = 120_000

/** With these options, a host that is short of processor time causes neither elections nor timeouts. */
export const BUSY_HOST: Partial<Settings> = {
  heartbeat: 250,
  electionTimeout: [3_000, 6_000],
  proposeTimeout: 45_000,
  queryTimeout: 45_000,
  tcp: { connectTimeout: 20_000, helloTimeout: 20_000, idleTimeout: 20_000 },
}

export interface Plan {
  /** Each one replaces three pods and their disks. */
  readonly deploys: number
  /** Further deploys follow until this time is over. */
  readonly minutes?: number
  /** The first of the two deploys that rotate the secret. */
  readonly rotateAt?: number
  /** Milliseconds of the nth export. */
  readonly lengthOf: (n: number) => number
  readonly options?: Partial<Settings>
  readonly isHostPoor?: boolean
  /** Gets the milliseconds from the start of each new pod until it was ready. */
  readonly onDeploy?: (deploy: number, startMs: readonly number[]) => void
}

/** Deploys as Kubernetes does with `maxSurge: 1` and `maxUnavailable: 0`, on 127.0.0.2 and up. macOS lacks these addresses. */
export async function rollingDeploys(plan: Plan) {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-deploys-'))
  const traffic = new Traffic()
  const pods: Pod[] = []
  const dns = await dnsServer(() =>
    pods
      .filter(({ isRunning }) => isRunning)
      .map(({ settings }) => ({ type: 'A', name: NAME, data: settings.host })),
  )
  try {
    const program = await install(folder)
    const launch = plan.isHostPoor === true ? poorHost(folder) : plainHost
    const [peerPort, port, adminPort] = (await freePorts(3)) as [number, number, number]
    const secretsOf = rotation(plan.rotateAt)
    const start = async (deploy: number): Promise<number> => {
      const begun = performance.now()
      const host = `127.0.0.${2 + (pods.length % 250)}`
      const settings: Settings = {
        ...{ host, port, adminPort, listen: `${host}:${peerPort}`, directory: join(folder, host) },
        ...{
          discover: `${NAME}:${peerPort}`,
          dnsServers: [dns.address],
          name: `pod${pods.length}`,
        },
        secret: secretsOf(deploy),
        bootstrap: deploy === 0 && 3,
        ...plan.options,
      }
      const pod = new Pod(launch, program, settings, (effect, id) =>
        traffic.effects[effect].push(id),
      )
      pods.push(pod)
      await until(`${host} is ready`, () => {
        if (!pod.isRunning) throw new Error(`${host} has ended`)
        return pod.isReady()
      })
      traffic.serving.push(pod)
      return Math.round(performance.now() - begun)
    }
    await Promise.all([0, 0, 0].map(start))
    // A slow disk makes every call slow, so clients that back off would send next to nothing.
    traffic.start(plan.lengthOf, plan.isHostPoor !== true)
    const end = performance.now() + (plan.minutes ?? 0) * 60_000
    const startMs: number[] = []
    for (let deploy = 1; deploy <= plan.deploys || performance.now() < end; deploy++) {
      for (let replaced = 0; replaced < 3; replaced++) {
        startMs.push(await start(deploy))
        await retire(traffic.serving.shift()!, traffic)
      }
      plan.onDeploy?.(deploy, startMs.slice(-3))
    }
    const verdict = await verdictOf(pods.slice(0, -3), traffic)
    return { ...verdict, firstStartsMs: startMs.slice(0, 3), lastStartsMs: startMs.slice(-3) }
  } catch (cause) {
    throw new Error(`${String(cause)}\n${pods.map(({ log }) => log).join('')}`, { cause })
  } finally {
    for (const pod of pods) pod.kill()
    await Promise.all([traffic.stop(), ...pods.map(({ ended }) => ended)])
    dns.close()
    rmSync(folder, { recursive: true, force: true })
  }
}

/** The secrets of each deploy. */
function rotation(first = Infinity): (deploy: number) => string[] {
  const [old, next] = [randomUUID(), randomUUID()]
  const steps = [[old], [old, next], [next]]
  return (deploy) => steps[Math.min(2, Math.max(0, deploy - first + 1))]!
}

/** The load balancer drops the pod first. It gets its signal in the middle of a job and of a request. */
async function retire(pod: Pod, traffic: Traffic): Promise<void> {
  await Promise.allSettled(pod.requests)
  await until(`${pod.settings.host} runs a job`, () => pod.jobs.size > 0)
  await traffic.order(pod, () => {
    pod.terminate()
    return until(`${pod.settings.host} is unready`, async () => !(await pod.isReady()))
  })
}

async function verdictOf(retired: readonly Pod[], traffic: Traffic) {
  const exits = await Promise.all(retired.map(({ ended }) => ended))
  await traffic.stop()
  const { orders, exports, effects, failures, slowestCallMs } = traffic
  const fitting = [...exports.keys()].filter((id) => exports.get(id) !== ENDLESS_MS)
  const problems = [...failures]
  // An endless export of a pod that stays holds its place, so later ones may never start.
  const due = [
    ...fitting.filter((id) => effects.started.includes(id)),
    ...retired.flatMap(({ jobs }) => [...jobs]),
  ]
  await until('the exports are done', () => due.every((id) => effects.exported.includes(id)))
  await until(
    'all orders are mailed',
    () => new Set(effects.mailed).size >= orders.length - failures.length,
  )
  for (const id of fitting.filter(
    (id) => effects.started.indexOf(id) !== effects.started.lastIndexOf(id),
  ))
    problems.push(`the export ${id} of ${exports.get(id)} ms ran twice`)
  for (const [i, { settings, log }] of retired.entries()) {
    if (exits[i] !== 0 || log.includes('remains a voter'))
      problems.push(`${settings.host} ended with ${String(exits[i])}: ${log}`)
  }
  for (const pod of traffic.serving) {
    const found = await pod.list('order')
    if (!isDeepStrictEqual(found, orders))
      problems.push(`${pod.settings.host} does not have each order once: ${oddOnes(orders, found)}`)
  }
  return {
    problems,
    replacedPods: retired.length,
    orders: orders.length,
    slowestCallMs,
    repeatedMails: effects.mailed.length - new Set(effects.mailed).size,
    exports: effects.exported.length,
    exportsGivenBack: retired.reduce((sum, { jobs }) => sum + jobs.size, 0),
  }
}

/** Names them, so that a lost order can be told from one whose call has failed. */
function oddOnes(sent: readonly number[], found: readonly number[]): string {
  const missing = sent.filter((id) => !found.includes(id))
  const surplus = found.filter((id, i) => found.indexOf(id) !== i || !sent.includes(id))
  return JSON.stringify({ missing, surplus })
}

async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + PATIENCE_MS
  while (!(await holds())) {
    if (performance.now() > deadline) throw new Error(`not within ${PATIENCE_MS} ms: ${what}`)
    await sleep(400)
  }
}
