import { exhaustMap, filter, firstValueFrom, interval, map, race, take, timer, toArray } from 'rxjs'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { file } from '../../adapters/storage/file.ts'
import { tcp } from '../../adapters/transport/tcp.ts'
import { raft } from '../../node/raft.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { freeAddresses } from '../adapters/transport/testPeer.ts'
import { LONG } from '../support/releaseTier.ts'

const directory = temporaryDirectories()
const HOUR = 3_600_000
const endings: (() => void)[] = []

afterEach(() => {
  for (const end of endings.splice(0)) end()
  vi.restoreAllMocks()
})

/** Makes the wall clock jump by hours, forwards and backwards in turns, each time it is read. */
function jumpingClock(): { readonly asked: () => number } {
  const now = Date.now.bind(Date)
  let asked = 0
  vi.spyOn(Date, 'now').mockImplementation(() => now() + (++asked % 2 === 0 ? HOUR : -HOUR) * asked)
  return { asked: () => asked }
}

/** Starts three servers with sockets and files, and waits for a leader. */
async function three() {
  const members = ['a', 'b', 'c']
  const peers = await freeAddresses(members)
  const nodes = members.map((id) =>
    raft({
      id,
      members,
      machine: { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const },
      storage: file(directory(), { segmentSize: 1 << 16 }),
      transport: tcp({ id, cluster: 'spec', listen: peers[id]!, peers }),
      // A busy machine can stall this process, and these nodes must keep the default clock.
      electionTimeout: [1_000, 1_500],
      heartbeat: 30,
    }),
  )
  for (const node of nodes) {
    const running = node.connect()
    endings.push(() => running.unsubscribe())
  }
  return nodes
}

describe('a wall clock that jumps by hours', () => {
  it('a clock jump fires no timeout early or late, and the leader stays [F26]', LONG, async () => {
    const { asked } = jumpingClock()
    const nodes = await three()
    const leads$ = race(
      nodes.map((node) =>
        node.role$.pipe(
          filter(({ role }) => role === 'leader'),
          map(() => node),
        ),
      ),
    )
    const leader = await firstValueFrom(leads$.pipe(take(1)))
    const [first] = await Promise.all([firstValueFrom(leader.status$), firstValueFrom(timer(50))])
    const sums$ = interval(20).pipe(
      exhaustMap(() => leader.apply(1)),
      take(11),
      toArray(),
    )
    // The followers get the time for an election timeout, however fast the disk is.
    const [sums] = await Promise.all([firstValueFrom(sums$), firstValueFrom(timer(1_600))])
    expect(sums).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])
    const last = await firstValueFrom(leader.status$)
    expect([last.role, last.term]).toEqual(['leader', first.term])
    expect(asked()).toBeGreaterThan(0)
  })
})
