import { noop, Subject, type Observable } from 'rxjs'
import { latency } from '../../../../adapters/transport/memory.ts'
import type { FollowEvent, Machine, Notice } from '../../../../operators/main.ts'
import { cluster, type ClusterOptions } from '../../../../testing/index.ts'
import { VirtualClock } from '../../../../testing/simulation/time/virtualClock.ts'

/** A balance that refuses an overdraft. */
export const account: Machine<number, number, number, 'digits', { digits: number }> = {
  initial: 0,
  apply: (sum, by) => {
    if (sum + by < 0) throw new Error('overdraft')
    return [sum + by, sum + by]
  },
  query: (sum) => ({ digits: String(sum).length }),
}

type Options = Partial<ClusterOptions<number, number, number, 'digits', { digits: number }>>

/** Three servers with an account, in virtual time. `a` leads first. */
export function bank(options: Options = {}) {
  const clock = new VirtualClock()
  const [crash$, restart$] = [new Subject<string>(), new Subject<string>()]
  const notices: Notice[] = []
  const servers = cluster({
    ids: ['a', 'b', 'c'],
    machine: account,
    random: (id) => () => 'abcd'.indexOf(id) / 4,
    link: () => latency(1, clock),
    scheduler: clock,
    turnScheduler: clock,
    log: (notice) => notices.push(notice),
    crash$,
    restart$,
    ...options,
  })
  const pass = (ms = 500): void => clock.runUntil(clock.now() + ms)
  /** Writes one batch for each amount. */
  const write = (amounts: readonly number[], id = 'a'): void => {
    for (const by of amounts) {
      servers.node(id).submit(by, { applied: noop, failed: noop })
      pass(10)
    }
  }
  const run = (call$: Observable<unknown>): void => {
    call$.subscribe()
    pass()
  }
  const restart = (id: string): void => [crash$, restart$].forEach((fault$) => fault$.next(id))
  servers.connect()
  pass()
  return { servers, a: servers.node('a'), clock, crash$, restart, notices, pass, write, run }
}

/** Collects the values of a stream, and its error as the last one. */
export function collect<T>(
  source$: Observable<T>,
  show: (value: T) => unknown = (value) => value,
): unknown[] {
  const values: unknown[] = []
  source$.subscribe({
    next: (value) => values.push(show(value)),
    error: (error: unknown) => values.push(error),
  })
  return values
}

/** A reset as `=state`, and a commit as its command. */
export const brief = (event: FollowEvent<unknown, unknown>): unknown =>
  event.type === 'reset' ? `=${JSON.stringify(event.state)}` : event.command

export const upTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1)
