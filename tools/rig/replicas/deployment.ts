import { randomUUID } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { filter, firstValueFrom, fromEvent, shareReplay, takeUntil, throwIfEmpty } from 'rxjs'
import { bundle } from '../bundle.ts'
import { Caller } from '../calls.ts'
import { freePort } from '../ports.ts'
import { startNode, WITH_CHANNEL } from '../child.ts'
import { dnsServer } from './dnsServer.ts'
import type { Program, ProgramOptions, Report } from './program.ts'

const NAME = 'peers.test'

/** A process with an address and a disk of its own. Both go with it. */
export interface Pod {
  until(holds: (report: Report) => boolean): Promise<Report>
  add(by: number): Promise<number>
  /** Resolves with the exit code. */
  leave(): Promise<number | null>
  kill(): Promise<unknown>
}

/** Runs replicas on 127.0.0.2 and up, with a DNS server on 127.0.0.1 that lists them. macOS lacks these addresses. */
export async function deployment(parent: string, options: Partial<ProgramOptions> = {}) {
  const root = mkdtempSync(join(parent, 'replicas-'))
  const program = await bundle(new URL('program.ts', import.meta.url), root)
  const port = await freePort()
  const pods = new Map<string, Pod>()
  const dns = await dnsServer(() =>
    [...pods.keys()].map((data) => ({ type: 'A', name: NAME, data })),
  )
  const same = {
    bootstrap: { until: '2999-01-01' },
    ...options,
    discover: `${NAME}:${port}`,
    dnsServers: [dns.address],
    secret: randomUUID(),
  }
  let started = 0
  return {
    start(): Pod {
      const host = `127.0.0.${2 + (started++ % 250)}`
      const own = { ...same, directory: join(root, host), listen: `${host}:${port}` }
      const pod = startPod(program, own, () => pods.delete(host))
      pods.set(host, pod)
      return pod
    },
    async close(): Promise<void> {
      await Promise.all([...pods.values()].map((pod) => pod.kill()))
      dns.close()
      rmSync(root, { recursive: true, force: true })
    },
  }
}

function startPod(program: string, options: ProgramOptions, onEnd: () => void): Pod {
  const { process: child, exited } = startNode([program, JSON.stringify(options)], WITH_CHANNEL)
  const caller = new Caller<Program>(child)
  const ended = exited.then(({ code }) => {
    onEnd()
    rmSync(options.directory, { recursive: true, force: true })
    return code
  })
  const reports$ = fromEvent(child, 'message', (message: Report) => message).pipe(
    filter((message) => 'id' in message),
    takeUntil(ended),
    shareReplay({ bufferSize: 1, refCount: true }),
  )
  const gone = (): Error => new Error(`the replica at ${options.listen!} has ended`)
  reports$.subscribe()
  return {
    until: (holds) => firstValueFrom(reports$.pipe(filter(holds), throwIfEmpty(gone))),
    add: (by) => caller.call('add', by),
    leave: () => caller.call('leave').then(() => ended),
    kill: () => {
      child.kill('SIGKILL')
      return ended
    },
  }
}

export const ready = (pod: Pod): Promise<Report> => pod.until(({ isReady }) => isReady)
