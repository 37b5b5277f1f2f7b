import { concatMap, merge, mergeMap, NEVER, of, pipe, timer, VirtualTimeScheduler } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { memory } from '../../adapters/storage/memory.ts'
import { latency, network } from '../../adapters/transport/memory.ts'
import type { DiskRequest } from '../../lib/protocol/storage.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import type { Storage, Transport } from '../../lib/types/adapterTypes.ts'
import { raft } from '../support/standIn.ts'

interface Parts {
  readonly storage?: Storage
  readonly transport?: Transport
}

/** Starts three servers in virtual time. `a` has these parts and the shortest election timeout. */
function startCluster(scheduler: VirtualTimeScheduler, parts: (mine: Transport) => Parts) {
  const members = ['a', 'b', 'c']
  const net = network({ scheduler, link: () => latency(1, scheduler) })
  const timeouts: Readonly<Record<NodeId, number>> = { a: 0, b: 0.5, c: 0.9 }
  return members.map((id) => {
    const transport = net.join(id)
    return raft({
      id,
      members,
      machine: { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const },
      storage: memory(),
      transport,
      electionTimeout: [6, 12],
      heartbeat: 3,
      random: () => timeouts[id]!,
      scheduler,
      turnScheduler: scheduler,
      ...(id === 'a' ? parts(transport) : {}),
    })
  })
}

/** Proposes 5 to `a` after 30 ms, and runs until `end`. Returns the results, and how `a` ended. */
function runWith(parts: (scheduler: VirtualTimeScheduler, mine: Transport) => Parts) {
  const scheduler = new VirtualTimeScheduler()
  const nodes = startCluster(scheduler, (mine) => parts(scheduler, mine))
  const [a] = nodes
  const results: unknown[] = []
  let isOver = false
  a!.status$.subscribe({ complete: () => (isOver = true) })
  const connections = nodes.map((node) => node.connect())
  timer(30, scheduler).subscribe(() => {
    a!.submit(5, {
      applied: (sum) => results.push(sum),
      failed: (error) => results.push(error.constructor.name),
    })
  })
  let before: unknown[] = []
  timer(80, scheduler).subscribe(() => {
    before = [...results]
    for (const connection of connections) connection.unsubscribe()
  })
  scheduler.flush()
  return { before, after: results, isOver, ended: scheduler.now() }
}

/** Accepts messages to `c` and never sends them, as a socket that hangs. */
const hungTowardsC =
  (mine: Transport): Transport =>
  (outbound) =>
    merge(
      outbound.pipe(mergeMap((envelope) => (envelope.to === 'c' ? [] : [envelope]))),
      outbound.pipe(
        mergeMap((envelope) => (envelope.to === 'c' ? [envelope] : [])),
        concatMap(() => NEVER),
      ),
    ).pipe(mine)

describe('operations that never complete', () => {
  it('if sending to one peer hangs, the others commit, and the node can stop [bug 51]', () => {
    const { before, isOver } = runWith((_, mine) => ({ transport: hungTowardsC(mine) }))
    expect([before, isOver]).toEqual([[5], true])
  })

  it('if all sending hangs, proposals are refused, and the node can stop [bug 51]', () => {
    const { after, isOver } = runWith(() => ({ transport: () => NEVER }))
    expect([after, isOver]).toEqual([['NotLeader'], true])
  })

  it('if all writes hang, the others commit without this server, and the node can stop [bug 51]', () => {
    const hung = (scheduler: VirtualTimeScheduler): Storage =>
      pipe(
        concatMap((save: DiskRequest) => (scheduler.now() < 30 ? of(save) : NEVER)),
        memory(),
      )
    const { before, isOver } = runWith((scheduler) => ({ storage: hung(scheduler) }))
    expect([before, isOver]).toEqual([[5], true])
  })

  it('if loading the log hangs, proposals are refused, and the node can stop [bug 51]', () => {
    const { after, isOver, ended } = runWith(() => ({ storage: () => NEVER }))
    expect([after, isOver]).toEqual([['NotLeader'], true])
    expect(ended).toBeLessThan(200)
  })
})
