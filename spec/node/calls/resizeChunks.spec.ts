import { concatMap, delay, of, pipe } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { memory } from '../../../adapters/storage/memory.ts'
import type { DiskEvent } from '../../../lib/protocol/storage.ts'
import type { RaftNode } from '../../../node/main.ts'
import { currentStatus } from '../../../extensions/admin/currentStatus.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { Servers } from '../machines/durable/support.ts'

const machine = { initial: '', apply: (_: string, text: string) => [text, 0] as const }

/** Collects the sizes of the chunks that a leader sends. */
function chunksOf({ tools }: Pick<RaftNode<never, never>, 'tools'>): number[] {
  const sizes: number[] = []
  tools.steps$.subscribe(({ send }) => {
    for (const { message } of send) if (message.type === 'install') sizes.push(message.bytes.length)
  })
  return sizes
}

it.each([
  [undefined, 0, [262_144, 262_144, 262_144]],
  [200_000, 0, [200_000, 200_000, 200_000, 200_000]],
  [600_000, 0, [600_000]],
  // The leader asks again before the disk has read three parts.
  [600_000, 120, [600_000]],
])(
  'with snapshotChunkBytes %s and reads of %i ms, a learner gets %j and the rest',
  async (size, ms, sizes) => {
    const cluster = new VirtualCluster<string, string, number>()
    onTestFinished(cluster.stop)
    const slowly = concatMap((event: DiskEvent) =>
      event.type === 'chunkRead' ? of(event).pipe(delay(ms, cluster.clock)) : of(event),
    )
    const options = { machine, snapshotTailBytes: 0, ...(size && { snapshotChunkBytes: size }) }
    const a = cluster.restart('a', { ...options, storage: pipe(memory(), slowly) })
    const b = cluster.restart('b', { machine, members: [] })
    const text = Array.from({ length: 150_000 }, (_, i) => String(i).padStart(6)).join('')
    await cluster.settle(a.apply(text))
    a.snapshot().subscribe()
    cluster.pass(100)
    const sent = chunksOf(a)
    a.change({ learners: ['b'] }).subscribe()
    cluster.pass(3_000)
    expect(sent.slice(0, -1)).toEqual(sizes)
    let state = ''
    b.state$.subscribe((it) => (state = it))
    cluster.pass(100)
    expect(state === text).toBe(true)
    const { snapshotIndex: index } = currentStatus(a)
    expect(currentStatus(b).snapshots).toMatchObject([{ index, term: 1 }])
  },
)

it('a database travels in chunks of snapshotChunkBytes', async () => {
  const servers = new Servers()
  const a = servers.add('a', { snapshotTailBytes: 0, snapshotChunkBytes: 4096 }).start()
  const b = servers.add('b', { members: [] }).start()
  await a.append(['x'.repeat(20_000)])
  a.node.snapshot().subscribe()
  await servers.advance(200, 10)
  const sent = chunksOf(a.node)
  a.node.change({ learners: ['b'] }).subscribe()
  await servers.advance(1_000, 5)
  expect(Math.max(...sent)).toBe(4096)
  expect(b.list).toBe(a.list)
})
