import { isWrittenAfter, trackingOf } from '../../../../lib/results/tracked.ts'
import { LATEST_LEVEL } from '../../../../lib/protocol/additions/levels/levels.ts'
import type {
  DurableEntry,
  DurableMachine,
  DurableRow,
  DurableWrite,
} from '../../../../lib/types/durableMachine.ts'
import { copyState } from '../../../../lib/support/copyState.ts'
import { assertEqual } from '../assertions.ts'
import { stampFor, type Replica } from './replica.ts'

/** No multiple of a page size, so that chunks end inside pages. */
const CHUNK_BYTES = 10_001

/** Runs a durable machine at its highest version. */
export class DurableReplica<C> implements Replica<C> {
  constructor(readonly machine: DurableMachine<C, unknown, unknown, unknown>) {}

  /** Opens a new database. */
  async start(): Promise<this> {
    const { machine } = this
    assertEqual(await machine.open(), [])
    for (let version = 1; version <= (machine.version ?? 0); version++) {
      const result = await machine.upgrade?.(version, {
        index: 1,
        term: 1,
        stamp: stampFor(machine),
        seal: LATEST_LEVEL,
      })
      if (result?.ok === false) throw result.error
    }
    await machine.commit([])
    return this
  }

  async restart(): Promise<readonly DurableRow[]> {
    await this.machine.close()
    return this.machine.open()
  }

  async apply(entries: readonly DurableEntry<C>[], rows: readonly DurableWrite[] = []) {
    const stamp = stampFor(this.machine)
    const decode = (i: number): C => copyState(entries[i]!.command)
    const given = entries.map((entry, i) => ({ ...entry, command: decode(i), stamp }))
    const context = { version: this.machine.version ?? 0, seal: LATEST_LEVEL, decode }
    const results = entries.length === 0 ? [] : await this.machine.apply(given, context)
    assertEqual(results.length, entries.length)
    await this.machine.commit(rows)
    return results
  }

  query(query: unknown): unknown {
    return this.machine.query?.(query)
  }

  async watch(query: unknown, index: number): Promise<() => boolean> {
    const tracking = trackingOf(this.machine)
    const { names, assumesPurity } = (await tracking?.query(query, true)) ?? {}
    return () => assumesPurity === true && !isWrittenAfter(tracking!.written, names!, index)
  }

  fingerprint() {
    return this.machine.fingerprint?.()
  }

  async snapshot(): Promise<() => Promise<Uint8Array[]>> {
    const snapshot = await this.machine.snapshot()
    return async () => {
      const chunks: Uint8Array[] = []
      for (let offset = 0; offset < snapshot.size; offset += CHUNK_BYTES) {
        chunks.push(await snapshot.read(offset, Math.min(CHUNK_BYTES, snapshot.size - offset)))
      }
      // The node reads a chunk again if its message is lost.
      if (chunks[0]) assertEqual(await snapshot.read(0, chunks[0].length), chunks[0])
      await snapshot.close()
      return chunks
    }
  }

  async stage(chunks: readonly Uint8Array[]): Promise<void> {
    for (const [i, chunk] of chunks.entries()) {
      const lent = Uint8Array.from(chunk)
      await this.machine.stage(lent, i * CHUNK_BYTES)
      // The node reuses this memory.
      lent.fill(0)
    }
  }

  async restore(chunks: readonly Uint8Array[]): Promise<readonly DurableRow[]> {
    await this.stage(chunks)
    return this.machine.restore()
  }
}
