import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Connection } from '../drivers.ts'
import { DatabaseDamaged } from '../errors.ts'
import { isCorruption } from '../faults.ts'
import { hashDatabase } from './hash.ts'

const SLICE_MS = 5
/** No checkpoint passes a scan. So from this size of the WAL on, a scan makes only the shortest pauses. */
const HURRY_BYTES = 256 << 20

/** Hashes a database in slices, each time on a connection of its own, while transactions continue. */
export class Scans {
  readonly #running = new Set<Promise<unknown>>()
  readonly #closing = new AbortController()

  constructor(
    private readonly beginRead: () => Connection,
    private readonly walBytes: () => number,
  ) {}

  start(share: number): Promise<number | string> {
    const scan = this.#scan(share).finally(() => this.#running.delete(scan))
    this.#running.add(scan)
    return scan
  }

  async #scan(share: number): Promise<number | string> {
    const connection = this.beginRead()
    const { signal } = this.#closing
    let begun = performance.now()
    const pause = async (): Promise<void> => {
      const took = performance.now() - begun
      if (took < SLICE_MS) return
      const rest = this.walBytes() < HURRY_BYTES ? took / share - took : 0
      await sleep(rest, undefined, { signal })
      begun = performance.now()
    }
    try {
      return await hashDatabase(connection, pause)
    } catch (error) {
      // A database that cannot be read equals no other.
      if (error instanceof DatabaseDamaged || isCorruption(error)) return randomUUID()
      throw error
    } finally {
      // libsql would keep the transaction until its statements are garbage collected.
      if (connection.isInTransaction()) connection.exec('rollback')
      connection.close()
    }
  }

  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.allSettled(this.#running)
  }
}
