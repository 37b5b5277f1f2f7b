import { noop, type Observable } from 'rxjs'
import type { LinkOperator } from '../../../adapters/transport/memory.ts'
import type { FollowedCommit, Reset, Machine, Notice } from '../../../node/main.ts'
import { type ClusterOptions } from '../../../extensions/testing/index.ts'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'
import { catchUp } from '../../support/standIn.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'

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
export function bank(options: Options = {}, links?: (clock: VirtualClock) => () => LinkOperator) {
  const { ids = ['a', 'b', 'c'], joining = [], storage, random, ...shared } = options
  const clock = new VirtualClock()
  const servers = new VirtualCluster<number, number, number, 'digits', { digits: number }>(
    {
      reportsCrashes: true,
      ...(links && { link: links(clock) }),
    },
    clock,
  )
  const notices: Notice[] = []
  for (const id of [...ids, ...joining]) {
    servers.add(id, {
      machine: account,
      members: joining.includes(id) ? [] : ids,
      random: random?.(id) ?? (() => 'abcd'.indexOf(id) / 4),
      log: (notice) => notices.push(notice),
      ...(storage && { storage: storage(id) }),
      ...shared,
    })
  }
  const pass = (ms = 500): void => servers.pass(ms)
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
  const { crash, restart } = servers
  servers.ids.forEach(servers.start)
  pass()
  return { servers, a: servers.node('a'), clock, crash, restart, notices, pass, write, run }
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
  catchUp()
  return values
}

/** A reset as `=state`, and a commit as its command. */
export const brief = (event: Reset<unknown> | FollowedCommit<unknown>): unknown =>
  event.type === 'reset' ? `=${JSON.stringify(event.state)}` : event.command

export const upTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1)
