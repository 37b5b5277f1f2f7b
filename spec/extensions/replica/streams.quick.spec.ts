import { concatMap, of, take, timer } from 'rxjs'
import { whileLeader } from 'rxraft/operators'
import { expect, it } from 'vitest'
import { Fleet } from '../../../tools/sim/replicas/fleet.ts'

/** Three replicas that have formed a cluster, and no writes. */
function start() {
  const fleet = new Fleet(1)
  const pass = (ms: number): void => fleet.clock.runUntil(fleet.clock.now() + ms)
  fleet.add(3)
  pass(10_000)
  return { fleet, pass, leader: fleet.leader! }
}

it('work under whileLeader on a replica has the last acknowledged command', () => {
  const { fleet, pass, leader } = start()
  const seen: unknown[] = []
  for (const { node } of fleet.voters.slice(1)) {
    const work = () => node!.state$.pipe(take(1))
    whileLeader(node!, work).subscribe((writes) => seen.push(writes))
  }
  leader.node!.propose(1).subscribe({ complete: () => fleet.kill(leader) })
  pass(5000)
  expect(seen).toEqual([[1]])
})

it('a replica that stops serves the handler of the commit in hand', () => {
  const { fleet, pass, leader } = start()
  const node = leader.node!
  const handled: number[] = []
  const answer$ = timer(200, fleet.clock).pipe(concatMap(() => node.propose(2)))
  node
    .consume('mailer', ({ command }) => (command === 1 ? answer$ : of(0)), { after: 0 })
    .subscribe(({ command }) => handled.push(command))
  node.propose(1).subscribe({ complete: () => fleet.clock.after(50, () => void node.stop()) })
  pass(5000)
  expect(handled).toEqual([1])
})
