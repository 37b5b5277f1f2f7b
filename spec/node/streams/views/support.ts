import { noop } from 'rxjs'
import type { Machine, Notice, RaftOptions } from 'rxraft'
import { onTestFinished } from 'vitest'
import { VirtualCluster } from '../../../support/virtualCluster.ts'

/** One server in virtual time, whose clock also moves by `spend`. */
export function lone<S, C, R, Q, A>(
  machine: Machine<S, C, R, Q, A>,
  options: Partial<RaftOptions<S, C, R, Q, A>> = {},
) {
  const servers = new VirtualCluster<S, C, R, Q, A>()
  onTestFinished(servers.stop)
  const { clock, pass } = servers
  const notices: Notice[] = []
  let spent = 0
  const scheduler = { now: () => clock.now() + spent, schedule: clock.schedule.bind(clock) }
  const node = servers.restart('a', {
    machine,
    members: ['a'],
    scheduler,
    log: (notice) => notices.push(notice),
    ...options,
  })
  pass(500)
  const write = (command: C, applied: () => void = noop): void => {
    node.submit(command, { applied, failed: noop })
    pass(20)
  }
  const logged = (code: string) => notices.filter((it) => it.code === code).map((it) => it.message)
  return { node, clock, pass, write, logged, spend: (ms: number): void => void (spent += ms) }
}
