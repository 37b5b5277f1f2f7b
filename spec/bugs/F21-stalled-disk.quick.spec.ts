import { filter, firstValueFrom, map, type Observable } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { nodeFileSystem, type FileSystem } from '../../adapters/disk/fileSystem.ts'
import { fileStorage } from '../../adapters/storage/file/storage.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { cluster } from '../../extensions/testing/cluster.ts'

const directory = temporaryDirectories()

/** The real file system. While it hangs, no write or sync completes. */
class Hanging {
  #waiting: (() => void)[] | undefined

  readonly files: FileSystem = {
    ...nodeFileSystem,
    write: (...args) => this.#pass(() => nodeFileSystem.write(...args)),
    datasync: (...args) => this.#pass(() => nodeFileSystem.datasync(...args)),
  }

  hang(): void {
    this.#waiting = []
  }

  goOn(): void {
    const waiting = this.#waiting ?? []
    this.#waiting = undefined
    for (const call of waiting) call()
  }

  #pass(call: () => void): void {
    if (this.#waiting === undefined) call()
    else this.#waiting.push(call)
  }
}

const first = <T>(source$: Observable<T>, holds: (value: T) => boolean): Promise<T> =>
  firstValueFrom(source$.pipe(filter(holds)))

describe('a disk that hangs', () => {
  it('another server leads if the disk of the leader hangs, and the first one recovers with its disk [F21]', async () => {
    const disks: Record<NodeId, Hanging> = {}
    const servers = cluster({
      ids: ['a', 'b', 'c'],
      machine: { initial: 0, apply: (sum: number, by: number) => [sum + by, sum + by] as const },
      storage: (id) => fileStorage((disks[id] = new Hanging()).files, directory(), 1 << 16),
      diskStall: 300,
    })
    const running = servers.connect()
    const proposed = (id: NodeId, by: number): Promise<number> =>
      new Promise((resolve, reject) =>
        servers.node(id).submit(by, { applied: resolve, failed: reject }),
      )
    const [old] = await first(servers.leaders$, ({ length }) => length === 1)
    expect(await proposed(old!, 1)).toBe(1)

    disks[old!]!.hang()
    expect(await proposed(old!, 10)).toBe(11)
    const [next] = await first(servers.leaders$, (them) => them.length === 1 && them[0] !== old)
    expect(await proposed(next!, 100)).toBe(111)

    disks[old!]!.goOn()
    await proposed(next!, 1000)
    const applied$ = servers
      .watch(old!, (node) => node.status$)
      .pipe(map((status) => status.appliedIndex))
    const { commitIndex } = await firstValueFrom(servers.node(next!).status$)
    await first(applied$, (index) => index >= commitIndex)
    running.unsubscribe()
  })
})
