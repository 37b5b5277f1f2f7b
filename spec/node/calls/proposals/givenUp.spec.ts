// @module-tag search
import { map, mergeMap, of, timer } from 'rxjs'
import { expect } from 'vitest'
import type { RaftNode } from 'rxraft'
import { propose } from 'rxraft/operators'
import { seeded } from '../../../../extensions/testing/seeded.ts'
import { itSampled } from '../../../support/releaseTier.ts'
import { VirtualCluster } from '../../../support/virtualCluster.ts'
import { seedsOf } from '../../../support/searches.ts'

type Node = RaftNode<number, number>
type After = (action: () => void) => void

const nothing = (): void => undefined

/** Each proposes a number, and gives it up after some milliseconds. */
const WAYS: Record<string, (node: Node, number: number, ms: number, after: After) => void> = {
  'a timeout of apply': (node, number, timeout) =>
    void node.apply(number, { timeout }).catch(nothing),
  'an abort of apply': (node, number, _, after) => {
    const abort = new AbortController()
    node.apply(number, { signal: abort.signal }).catch(nothing)
    after(() => abort.abort())
  },
  'an unsubscribe of the operator': (node, number, _, after) => {
    const results$ = of(number).pipe(propose(node, { forward: true }))
    const subscription = results$.subscribe({ error: nothing })
    after(() => subscription.unsubscribe())
  },
}

const members = ['a', 'b', 'c']
const machine = { initial: 0, apply: (count: number) => [count + 1, count + 1] as const }
const SEEDS = seedsOf(20)

for (const [way, call] of Object.entries(WAYS)) {
  const title = `a node applies no command twice or after a later one, after ${way}, seed %i`
  itSampled(SEEDS, 10)(title, async (seed) => {
    const random = seeded(seed)
    const below = (limit: number) => Math.floor(random() * limit)
    const servers: VirtualCluster<number, number, number> = new VirtualCluster({
      // Some messages arrive long after later ones.
      link: () =>
        mergeMap((message) =>
          timer(random() < 0.1 ? below(400) : 1, servers.clock).pipe(map(() => message)),
        ),
    })
    const timing = { heartbeat: 20, electionTimeout: [100, 200] } as const
    for (const id of members)
      servers.add(id, { members, machine, random, maxSessions: 3, ...timing })
    for (const id of members) servers.start(id)
    const node = servers.node('a')
    for (let number = 0; number < 300; number++) {
      const ms = 1 + below(300)
      call(node, number, ms, (action) => void servers.clock.after(ms, action))
      if (random() < 0.05) servers.partition(random() < 0.5 ? [[members[below(3)]!]] : undefined)
      if (random() < 0.2) servers.node(members[below(3)]!).session().subscribe({ error: nothing })
      await servers.advance(below(40), 10)
    }
    servers.partition(undefined)
    await servers.advance(3_000, 100)
    const log = node.history(1, 100_000).map(({ command }) => command)
    servers.stop()
    expect(log.length).toBeGreaterThan(30)
    expect(log).toEqual([...new Set(log)].sort((a, b) => a - b))
  })
}
