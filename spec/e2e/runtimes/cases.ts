import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest'
import { freePorts } from '../../../tools/rig/ports.ts'
import { blocksOf } from '../../docs/blocks.ts'
import { remove } from '../../docs/run.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { execute } from '../npm.ts'
import { Child } from '../../../tools/rig/child.ts'
import { forTest } from '../../support/forTest.ts'
import { createApplication, programOf, type Runtime } from './install.ts'

export const PAGE = 'docs/reference/runtimes.md'
const TOKEN = 'the-token-of-these-replicas'

export const commandOf = (name: string): string =>
  blocksOf(PAGE)
    .find(({ code }) => code.startsWith(name))!
    .code.replace(/ \\\n +/g, ' ')

/** What comes before a program's file. Deno gets the permissions that the page names. */
const argumentsOf = (runtime: Runtime): string[] =>
  runtime === 'Deno' ? commandOf('deno').split(' ').slice(1, -1) : []

/** These variables keep Deno and Bun from contacting their makers. */
const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' }

/** How to start a program, and the signal that asks it to stop. */
export interface Launcher {
  readonly program: string
  readonly args: readonly string[]
  readonly env: NodeJS.ProcessEnv
  readonly stopSignal: NodeJS.Signals
}

const launcherOf = async (runtime: Runtime | Launcher): Promise<Launcher> =>
  typeof runtime === 'string'
    ? { program: await programOf(runtime), args: argumentsOf(runtime), env, stopSignal: 'SIGTERM' }
    : runtime

/** Creates an application with the page's certificate for the tests of one file. Returns its folder. */
export function useApplication(): string {
  const cwd = mkdtempSync(join(tmpdir(), 'rxraft-runtimes-'))
  afterAll(() => remove(cwd))
  beforeAll(async () => {
    createApplication(cwd)
    await execute('sh', ['-c', commandOf('openssl')], { cwd })
  })
  return cwd
}

export async function run(
  cwd: string,
  runtime: Runtime,
  ...args: readonly string[]
): Promise<string> {
  const options = { cwd, env, timeout: 90_000, killSignal: 'SIGKILL' } as const
  const program = await programOf(runtime)
  return (await execute(program, [...argumentsOf(runtime), ...args], options)).stdout
}

interface Status {
  readonly id: string
  readonly snapshotIndex: number
}

interface List {
  readonly names: readonly string[]
  readonly id: string
  readonly role: string
  readonly voters: readonly string[]
}

/** A process of programs/replica.js, which can start again with the same disk. */
function replicaOn(cwd: string, launcher: Launcher, port: number, options: object) {
  const settings = { ...options, port, token: TOKEN, directory: `data-${port}` }
  const args = [...launcher.args, 'replica.js', JSON.stringify(settings)]
  // Under wine, a standard stream cannot be a pipe.
  const place = { cwd, env: launcher.env, log: join(cwd, `${port}.log`) }
  const launch = () => forTest(new Child(launcher.program, args, place))
  let running = launch()
  const log = () => running.output()
  const kill = (signal?: NodeJS.Signals) => running.end(signal)
  /** Resolves with `undefined` if the replica fails to answer. */
  const ask = <T>(path: string, method = 'GET'): Promise<T | undefined> =>
    fetch(`http://127.0.0.1:${port}${path}`, {
      method,
      headers: { authorization: `Bearer ${TOKEN}` },
    })
      .then((response) => (response.ok ? (response.json() as Promise<T>) : undefined))
      .catch(() => undefined)
  return {
    kill,
    ask,
    restart: () => void (running = launch()),
    stop: () => kill(launcher.stopSignal),
    log,
    list: () => eventually(() => ask<List>('/list'), 'a list', { instead: log }),
  }
}

type Replica = ReturnType<typeof replicaOn>

/** Writes through these replicas, and calls `interrupt` while commands are under way. Resolves with the acknowledged ones. */
async function writeThrough(replicas: readonly Replica[], interrupt: () => unknown) {
  const acknowledged: string[] = []
  let isDone = false
  const writers = [...replicas, ...replicas].map(async ({ ask }) => {
    while (!isDone) {
      const name = crypto.randomUUID()
      if ((await ask(`/add/${name}`, 'POST')) !== undefined) acknowledged.push(name)
    }
  })
  await eventually(() => acknowledged.length >= 50, 'acknowledged commands', {
    instead: () => replicas.map(({ log }) => log()),
  }).finally(() => (isDone = true))
  await Promise.all([interrupt(), ...writers])
  return acknowledged
}

/** Kills the leader of three replicas under load, and then all of them. */
export async function expectNoLoss(
  cwd: string,
  runtimes: readonly (Runtime | Launcher)[],
  options = {},
) {
  const launchers: Launcher[] = []
  for (const runtime of runtimes) launchers.push(await launcherOf(runtime))
  const ports = await freePorts(6)
  const discover = ports.slice(3).map((port) => `127.0.0.1:${port}`)
  const replicas = launchers.map((launcher, i) =>
    replicaOn(cwd, launcher, ports[i]!, {
      ...options,
      discover,
      listen: discover[i],
      bootstrap: { until: '2999-01-01' },
    }),
  )
  const lists = () => Promise.all(replicas.map(({ list }) => list()))
  const leader = await eventually(async () => {
    const all = await lists()
    const isWhole = all.every(({ voters }) => voters.length === 3)
    return isWhole && replicas[all.findIndex(({ role }) => role === 'leader')]
  })
  const others = replicas.filter((replica) => replica !== leader)

  const acknowledged = await writeThrough(replicas, leader.kill)
  acknowledged.push(...(await writeThrough(others, leader.restart)))
  await leader.list()
  const killAll = () => Promise.all(replicas.map(({ kill }) => kill()))
  acknowledged.push(...(await writeThrough(replicas, killAll)))
  for (const { restart } of replicas) restart()

  for (const { names, id } of await lists()) {
    expect(names).toEqual(expect.arrayContaining(acknowledged))
    expect(new Set(names).size).toBe(names.length)
    // `admin` asks the other servers through the transport.
    const status = await eventually(() => leader.ask<Status>(`/servers/${id}/status`))
    expect(status.id).toBe(id)
    expect(status.snapshotIndex).toBeGreaterThan(0)
  }
  const exits = await Promise.all(replicas.map(({ stop }) => stop()))
  expect(exits.map(({ code }) => code)).toEqual([0, 0, 0])
}

/** Runs the manual's three servers in threads. */
export async function expectThreadsToCount(cwd: string, runtime: Runtime) {
  const blocks = blocksOf(PAGE)
  const { code } = blocks.find(({ marks }) => marks.includes('threads.mjs'))!
  writeFileSync(join(cwd, 'threads.mjs'), code)
  onTestFinished(() => remove(join(cwd, 'threads')))
  const lines = (await run(cwd, runtime, 'threads.mjs')).trim().split('\n')
  expect(lines.sort()).toEqual(['counted to 1', 'counted to 2', 'counted to 3'])
}
