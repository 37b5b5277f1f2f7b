import { join } from 'node:path'
import { filter, firstValueFrom, NEVER } from 'rxjs'
import type { raft, RaftNode, Storage } from 'rxraft'
import { file, waitForDirectory } from 'rxraft/storage/file'
import { memory, memoryDisk } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import type { Old } from '../../tools/freeze/fixture.ts'
import type { Library, Release } from '../../tools/rig/released.ts'
import { frozen } from './frozen.ts'

type Node = RaftNode<unknown, unknown, unknown, unknown>

export const SMALL = { segmentSize: 1 << 16 }

/** Runs a server of an old release for each id, in a directory of that name. `use` gets the leader first. */
export async function runOld<T>(
  { library, directory }: Old,
  ids: string,
  options: { machine: object; cluster?: string; [option: string]: unknown },
  use: (...nodes: Node[]) => Promise<T>,
): Promise<T> {
  const [net, members, { cluster, ...rest }] = [network(), [...ids], options]
  const nodes = members.map((id) => {
    const storage = library.file(join(directory, id), { ...SMALL, ...(cluster && { cluster }) })
    const electionTimeout = id === ids[0] ? [1_000, 1_500] : [60_000, 90_000]
    const own = { id, members, storage, transport: net.join(id), electionTimeout, log: false }
    return library.raft({ ...own, ...rest } as never)
  })
  const running = nodes.map((node) => node.connect())
  for (const node of nodes)
    await firstValueFrom(node.status$.pipe(filter(({ commitIndex }) => commitIndex > 0)))
  const result = await use(...nodes)
  for (const each of running) each.unsubscribe()
  for (const id of ids) await waitForDirectory(join(directory, id))
  return result
}

/** Copies a log without a snapshot into memory, because virtual time does not wait for files. */
async function inMemory(directory: string): Promise<Storage> {
  const disk = memoryDisk()
  const loaded$ = file(directory, SMALL)(NEVER).pipe(filter((it) => it.type === 'restored'))
  disk.write({ ...(await firstValueFrom(loaded$)), type: 'save', sequence: 1 })
  await waitForDirectory(directory)
  return memory(disk)
}

/** The storages of `a`, `b` and `c` in a cluster that a release has begun, at the start of virtual time. */
export async function frozenCluster<T = void>(
  release: Release,
  name: string,
  optionsOf: (library: Library) => { machine: object },
  use = (_: Node, __: Library) => Promise.resolve() as Promise<T>,
) {
  const { directory, value } = await frozen(release, name, (old) =>
    runOld(old, 'abc', { now: () => 0, ...optionsOf(old.library) }, (a) => use(a, old.library)),
  )
  const storages = new Map<string, Storage>()
  for (const id of 'abc') storages.set(id, await inMemory(join(directory, id)))
  return { storages, value }
}

/** With a `scheduler`, release 0.9 needs an option to do what it does in production. */
export const inVirtualTime =
  (old: Library): typeof raft =>
  (options: object) =>
    old.raft({ ...options, behavesLike: '0.9' } as never)
