import { Subject, timer, VirtualTimeScheduler } from 'rxjs'
import { expect, it } from 'vitest'
import type { MembershipChange, Notice } from 'rxraft'
import { cluster } from '../../../extensions/testing/cluster.ts'

/** `a` leads `b` and `c`, and `d` waits to be added. Runs an action every 1.5 s, and returns who learns of a removal. */
function removedAfter(script: (acts: ReturnType<typeof setUp>) => (() => void)[]): string[] {
  const acts = setUp()
  const { scheduler, servers, notices } = acts
  const removed: string[] = []
  const steps = script(acts)
  for (const id of servers.ids)
    servers.watch(id, (node) => node.removed$).subscribe(() => removed.push(id))
  steps.forEach((act, i) => scheduler.schedule(act, 1500 * (i + 1)))
  servers.connect(timer(1500 * (steps.length + 2), scheduler))
  scheduler.flush()
  expect(notices.filter(({ code }) => code === 'removed')).toHaveLength(removed.length)
  return removed
}

function setUp() {
  const scheduler = new VirtualTimeScheduler()
  const faults = {
    crash$: new Subject<string>(),
    restart$: new Subject<string>(),
    cuts$: new Subject<[string, string][]>(),
  }
  const notices: Notice[] = []
  const log = (notice: Notice) => notices.push(notice)
  const servers = cluster(3, {
    ...faults,
    scheduler,
    log,
    joining: ['d'],
    heartbeat: 50,
    electionTimeout: [150, 300],
  })
  const change = (plan: MembershipChange) => () => servers.node('a').change(plan).subscribe()
  return { ...faults, scheduler, servers, notices, change }
}

it.each(['a', 'c'])('the voter %s learns that it is removed', (id) => {
  expect(removedAfter(({ change }) => [change({ remove: [id] })])).toEqual([id])
})

it.each(['c', 'd'])('%s learns after its start that it was removed while it was down', (id) => {
  const removed = removedAfter(({ change, crash$, restart$ }) => [
    change({ learners: ['d'] }),
    () => crash$.next(id),
    change({ remove: [id] }),
    () => restart$.next(id),
  ])
  expect(removed).toEqual([id])
})

it('a member that does not hear its leader is not removed, nor is a server that waits to be added', () => {
  expect(removedAfter(({ cuts$ }) => [() => cuts$.next([['a', 'c']])])).toEqual([])
})
