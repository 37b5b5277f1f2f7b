import { noop } from 'rxjs'
import { raft, restoreCluster } from 'rxraft'
import { archive, type ArchiveOptions, type ArchiveTarget, type StoredBackup } from 'rxraft/archive'
import { memory, memoryDisk } from 'rxraft/storage/memory'
import { onTestFinished, vi } from 'vitest'
import { Servers, sum, type Options } from '../../docs/remedies/servers.ts'
import { duringTest } from '../../support/duringTest.ts'

type Call = 'put' | 'get' | 'list' | 'delete'

/** A target in memory, which answers without real time. */
export class Shelf implements ArchiveTarget {
  readonly name = 'shelf'
  readonly objects = new Map<string, Uint8Array>()
  readonly requests: Call[] = []
  /** Runs before each request. It can throw, or return a promise that the request waits for. */
  before: (call: Call, key: string) => unknown = noop

  put = (key: string, bytes: Uint8Array) =>
    this.#ask('put', key, () => this.objects.set(key, bytes))
  get = (key: string) => this.#ask('get', key, () => this.objects.get(key) ?? refuse('no such key'))
  list = (prefix: string) => this.#ask('list', prefix, () => this.keys(prefix))
  delete = (key: string) => this.#ask('delete', key, () => this.objects.delete(key))

  keys = (prefix = ''): string[] => [...this.objects.keys()].filter((it) => it.startsWith(prefix))

  async #ask<T>(call: Call, key: string, answer: () => T): Promise<T> {
    this.requests.push(call)
    await this.before(call, key)
    return answer()
  }
}

export function refuse(why: string): never {
  throw new Error(why)
}

const EPOCH = Date.UTC(2027, 0, 1)

/** Servers in virtual time, whose calendar follows that time, and that archive to one shelf. */
export class Archiving extends Servers {
  readonly shelf = new Shelf()
  readonly stored: StoredBackup[] = []
  /** Milliseconds by which the calendar is wrong. */
  skew = 0

  constructor(
    members: string,
    readonly settings: ArchiveOptions,
    options: Options = {},
  ) {
    super(members, () => options)
    const now = vi.spyOn(Date, 'now')
    now.mockImplementation(() => EPOCH + Math.floor(this.cluster.clock.now()) + this.skew)
    onTestFinished(() => now.mockRestore())
  }

  override start(ids: string, options?: Options): void {
    super.start(ids, options)
    for (const id of ids) duringTest(archive(this.node(id), this.shelf, this.settings), this.#keep)
  }

  readonly #keep = (backup: StoredBackup): void => void this.stored.push(backup)

  /** Waits for one more backup. */
  next(): Promise<StoredBackup> {
    const count = this.stored.length
    return this.until(() => this.stored[count])
  }
}

/** Starts servers that take a backup each 2 s, and waits for the first. */
export async function archiving(members = 'abc', settings: ArchiveOptions = {}, options?: Options) {
  const s = new Archiving(members, { backupEvery: 2_000, ...settings }, options)
  s.start(members)
  await s.next()
  return s
}

/** Restores a backup, and returns the answer of its machine. */
export async function answerOf(backup: AsyncIterable<Uint8Array>, machine: object = sum) {
  const disk = memoryDisk()
  await restoreCluster(memory(disk), { backup, id: 'r' })
  const node = raft({ id: 'r', machine: machine as typeof sum, storage: memory(disk), log: false })
  const running = node.connect()
  return (node.read(null as never) as Promise<unknown>).finally(() => running.unsubscribe())
}
