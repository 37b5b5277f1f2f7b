import { SnapshotUnreadable, WrongDatabase } from '../../../lib/protocol/errors.ts'
import type { SnapshotChunk } from '../../../lib/protocol/turn.ts'
import type { Position } from '../../../lib/protocol/types.ts'
import type { Machine } from '../../../lib/types/machine.ts'
import type { Facts } from '../common/facts.ts'
import { MARKER, matchesMarker } from '../common/marker.ts'
import type { StoredVersions } from '../common/storedVersions.ts'
import { FactsReader } from '../common/travel.ts'
import { checkVersion } from '../common/versions.ts'
import { findOrphan } from '../timers/orphans.ts'
import { ChunkDecoder } from './chunks.ts'
import { checkRestored, type Form } from './forms.ts'
import type { Origins } from './origins.ts'
import { machineAt } from './shapes.ts'
import { StateReader } from './stateReader.ts'

/** What a snapshot has beside the facts: do not rename the fields. */
interface Extras {
  readonly form?: Form
}

type CheckVersions = (stored: StoredVersions | undefined) => StoredVersions | undefined

/** Reads the chunks of one snapshot. The pieces of the facts come first. */
export class Restoring<S, C, R, Q, A> {
  readonly mark: Position
  readonly #decoder = new ChunkDecoder()
  readonly #facts = new FactsReader<Extras>()
  #reader: StateReader | undefined
  #partVersions: StoredVersions | undefined

  constructor(
    private readonly machine: Machine<S, C, R, Q, A>,
    first: SnapshotChunk,
    private readonly checkVersions: CheckVersions,
  ) {
    this.mark = first.mark
    if (first.offset === 0 && first.bytes.length >= MARKER.length && matchesMarker(first)) {
      throw new WrongDatabase(
        `the snapshot of entry ${first.mark.index} is that of a durable machine: start this server with that machine`,
      )
    }
  }

  get pendingBytes(): number {
    return this.#decoder.pendingBytes
  }

  get version(): number {
    return this.#facts.version
  }

  add(bytes: Uint8Array): void {
    for (const piece of this.#decoder.decode(bytes)) {
      if (this.#facts.isDone) this.#stateReader().add(piece)
      else this.#facts.add(piece)
      checkVersion(this.machine, this.version, this.mark.index)
    }
  }

  /** Checks in steps that this code can go on from what was read. */
  *finish(
    origins: Origins,
    warn: (message: string) => void,
  ): Generator<void, { state: unknown; facts: Facts }> {
    const [form, refuse] = [this.#facts.first?.form, this.#refuse]
    const state = yield* checkRestored(this.#stateReader(), { form, origins, refuse, warn })
    const facts = this.#facts.facts(this.mark.index, { partVersions: this.#partVersions })
    const orphan = yield* findOrphan(this.machine, facts.timers)
    if (orphan !== undefined) refuse(orphan)
    return { state, facts }
  }

  /** The state begins after the facts, whose version says what shape it has. */
  #stateReader(): StateReader {
    if (this.#reader !== undefined) return this.#reader
    const { first } = this.#facts
    const stored = first?.partVersions ?? first?.form?.partVersions
    this.#partVersions = first && this.checkVersions(stored)
    const machine = machineAt(this.machine, this.version)
    return (this.#reader = new StateReader(machine, first?.form, this.#refuse))
  }

  readonly #refuse = (reason: string): never => {
    throw new SnapshotUnreadable(this.mark.index, reason)
  }
}
