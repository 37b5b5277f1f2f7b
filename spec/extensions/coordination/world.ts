import { NEVER, map, timer, type Observable } from 'rxjs'
import { combine, type Machine } from 'rxraft'
import { coordinate, coordination, type CoordinateOptions } from 'rxraft/coordination'
import { seeded, type SizedOptions } from 'rxraft/testing'
import { latency, type LinkOperator, type NetworkOptions } from 'rxraft/transport/memory'
import { onTestFinished } from 'vitest'
import { VirtualCluster } from '../../support/virtualCluster.ts'

type Options = Pick<
  SizedOptions<unknown, unknown, unknown>,
  | 'seed'
  | 'strict'
  | 'snapshotEntries'
  | 'snapshotTailBytes'
  | 'fingerprintEntries'
  | 'link'
  | 'shortcuts'
> & {
  readonly isSlow?: boolean
  readonly absent?: string
  readonly epoch?: number
  /** Milliseconds of each message. */
  readonly latency?: number
}

/** Takes the types of the cluster from its machine. */
const clusterFor = <S, C, R, Q, A>(_: Machine<S, C, R, Q, A>, links: NetworkOptions) =>
  new VirtualCluster<S, C, R, Q, A>(links)

export const SHORT_SESSION = { sessionTimeout: 400 }

/** Three servers with the default timeouts, in virtual time that promises can follow. Without a seed, `a` leads. */
export function createWorld(options: Options = {}, settings: CoordinateOptions = {}) {
  const { isSlow, absent, epoch = 0, seed, link: given, latency: ms, ...rest } = options
  const jitter = seeded(1)
  const members = [...'abc']
  const machine = combine(coordination)
  const link: NetworkOptions['link'] =
    ms === undefined ? given : (): LinkOperator => latency(ms, scheduler)
  const servers = clusterFor(machine, { reportsCrashes: true, ...(link && { link }) })
  const { clock: scheduler, pass, settle } = servers
  if (epoch > 0) pass(epoch)
  for (const [i, id] of members.entries()) {
    servers.add(id, {
      ...{ members, machine, scheduler },
      // Minutes of virtual time cost fewer heartbeats.
      electionTimeout: isSlow ? [1500, 3000] : [150, 300],
      heartbeat: isSlow ? 500 : 50,
      // Nearly constant, for predictable elections; each incarnation still draws tickets of its own.
      random:
        seed === undefined
          ? () => i / 3 + jitter() / 1000
          : seeded(Math.imul(seed, 0x9e3779b1) + i),
      ...rest,
    })
  }
  members.forEach(servers.start)
  if (absent !== undefined) servers.partition([...absent].map((id) => [id]))
  onTestFinished(servers.stop)

  const on = (id: string, own = settings) => coordinate(servers.node(id), own)
  const [a, b, c] = [on('a'), on('b'), on('c')]
  // The first command switches the rules.
  for (const shop of [a, b, c]) shop.unschedule('-').catch(() => undefined)
  pass(isSlow ? 2000 : 400)
  return {
    ...{ a, b, c, on, servers, scheduler, pass, settle },
    flow: (ms: number) => servers.advance(ms, 10),
    /** Ignores every signal. */
    sleep: (ms: number) => new Promise<void>((resolve) => scheduler.schedule(() => resolve(), ms)),
    now: () => scheduler.now(),
    after: <T>(ms: number, value?: T) => timer(ms, scheduler).pipe(map(() => value)),
    crash: servers.crash,
    restart: servers.start,
    isolate: (...ids: string[]) => servers.partition(ids.map((id) => [id])),
    heal: () => servers.partition(undefined),
    /** Work that never ends, and notes each of its starts. */
    endless<T extends { signal: AbortSignal }>() {
      const starts: (T & { at: number; abortedAt?: number })[] = []
      const work = (given: T) => {
        const start: (typeof starts)[number] = { ...given, at: scheduler.now() }
        given.signal.addEventListener('abort', () => (start.abortedAt = scheduler.now()))
        starts.push(start)
        return NEVER
      }
      return { starts, work }
    },
  }
}

/** Subscribes, and keeps what the stream does. */
export function record<T>(source: Observable<T>) {
  const seen = { values: [] as T[], error: undefined as unknown, isComplete: false }
  const subscription = source.subscribe({
    next: (value) => seen.values.push(value),
    error: (error: unknown) => (seen.error = error),
    complete: () => (seen.isComplete = true),
  })
  return Object.assign(seen, { stop: () => subscription.unsubscribe() })
}
