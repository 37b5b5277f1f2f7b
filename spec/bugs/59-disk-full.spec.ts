import { firstValueFrom, switchMap, filter } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { fileStorage } from '../../adapters/storage/file/storage.ts'
import { NoSpace } from '../../lib/protocol/errors.ts'
import type { RaftNode } from '../../lib/types/node.ts'
import { raft } from '../../node/raft.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { faulty } from '../adapters/storage/faulty.ts'

const directory = temporaryDirectories()

type Counter = RaftNode<number, number>

const proposed = (node: Counter, by: number): Promise<number> =>
  new Promise((resolve, reject) => node.submit(by, { applied: resolve, failed: reject }))

describe('a full disk', () => {
  it('a server with a full disk refuses commands, and accepts them without a restart once there is space [bug 59][F20]', async () => {
    let isFull = false
    const files = faulty((change) => (isFull && change === 'write' ? 'fails' : 'works'), {
      code: 'ENOSPC',
    })
    const node = raft({
      id: 'a',
      machine: { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const },
      storage: fileStorage(files, directory(), 1 << 16),
      electionTimeout: [2, 4],
      heartbeat: 1,
    })
    const notice = (code: string) =>
      firstValueFrom(
        node.trace$.pipe(filter((trace) => trace.type === 'notice' && trace.code === code)),
      )
    const running = node.connect()
    await firstValueFrom(node.role$.pipe(switchMap(({ role }) => (role === 'leader' ? [1] : []))))
    expect(await proposed(node, 1)).toBe(1)

    isFull = true
    const isShort = notice('no-space')
    const written = proposed(node, 10)
    await isShort
    await expect(proposed(node, 100)).rejects.toBeInstanceOf(NoSpace)
    isFull = false
    expect(await written).toBe(11)
    expect(await proposed(node, 1_000)).toBe(1_011)
    running.unsubscribe()
  })
})
