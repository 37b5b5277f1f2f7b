import { firstValueFrom, Subject } from 'rxjs'
import type { Index, RaftNode } from 'rxraft'
import { lastIndexOf } from '../../../lib/protocol/batch.ts'
import type { LogTap } from '../../../node/backup/logTap.ts'
import { newFolder, segmentKey, type Folder } from '../keys.ts'
import { encodeSegment, hashOf, type Link, type Segment } from '../segments.ts'
import { nameOf, type ArchiveTarget } from '../targets/target.ts'
import type { Stored } from './stored.ts'

/** So many bytes of entries take about 10 ms to compress. */
const SEGMENT_BYTES = 2 ** 20
const SEGMENTS_PER_FOLDER = 4096

/** An entry, and a time by which it was applied. */
interface Reached {
  readonly index: Index
  readonly time: number
}

/** Where the stored log ends. */
export interface End extends Reached {
  readonly link?: Link | undefined
  /** It has no gap from this entry on. */
  readonly since: Index
}

export interface ShipperContext {
  readonly tap: LogTap
  readonly tools: Pick<RaftNode<never, unknown>['tools'], 'report'>
  readonly onStored: (stored: Stored) => void
  /** A restore would reach this entry. At `completeAt` the cluster had no later one. */
  readonly onSafe: (safe: Reached & { readonly completeAt: number }) => void
}

/** Appends the applied entries of one term to the log in a target. */
export class Shipper {
  readonly #changed$ = new Subject<void>()
  /** Emits when the log can go on after a pause, or needs a backup for that. */
  readonly changed$ = this.#changed$.asObservable()
  lineage: string | undefined
  /** `undefined` while the log waits for a backup to begin at. */
  #end: End | undefined
  /** The newest whole backup, and the newest that is whole or under way. */
  #whole: Reached | undefined
  #begun: Reached | undefined
  #folder: { readonly folder: Folder; count: number } | undefined

  constructor(private readonly context: ShipperContext) {}

  /** Whether a gap lies between the newest backup and the entries to come. */
  get needsBackup(): boolean {
    return this.#end === undefined || (this.#whole?.index ?? -1) < this.#end.since
  }

  begin(lineage: string, end: End | undefined): void {
    this.lineage = lineage
    this.#end = end
    this.#whole = this.#begun = this.#folder = undefined
    this.#changed$.next()
  }

  /** The log goes on during the upload, which can take longer than the node keeps its entries. */
  onBackupBegun(backup: Reached): void {
    this.#begun = backup
    // Retention can then delete the folder so far.
    this.#folder = undefined
    if (this.#end !== undefined) return
    this.#end = { ...backup, since: backup.index }
    this.#changed$.next()
  }

  /** Takes the newest whole backup of the target. */
  onBackupKnown(backup: Reached | undefined): void {
    this.#whole = backup
    this.#begun ??= backup
    this.#announce()
  }

  /** Makes no request if there are no new entries. */
  async ship(target: ArchiveTarget): Promise<void> {
    const { tap } = this.context
    if (this.#end === undefined) return
    const begun = Date.now()
    const head = await firstValueFrom(tap.head(this.#end.index))
    for (let end: End | undefined = this.#end; head && end && end.index < head.index;) {
      const entries = await firstValueFrom(tap.read(end.index + 1, head.index, SEGMENT_BYTES))
      if (this.#end !== end) return
      if (entries === null) this.#skip(end, target)
      else {
        const isLast = lastIndexOf(entries.batches.at(-1)!) === head.index
        const manifest = isLast ? head.manifest : undefined
        await this.#store(target, end, { ...entries, manifest, previous: end.link })
      }
      end = this.#end
    }
    this.#announce(begun)
  }

  async #store(target: ArchiveTarget, end: End, segment: Segment): Promise<void> {
    const { batches, marks } = segment
    const [lineage, first, last] = [this.lineage!, end.index + 1, lastIndexOf(batches.at(-1)!)]
    const [, time] = marks.at(-1)!
    const folder = await this.#folderFor(target, first)
    const bytes = encodeSegment(segment)
    await target.put(segmentKey(folder, { time, first, last, term: batches.at(-1)!.term }), bytes)
    if (this.#end !== end) return
    this.#end = { index: last, time, link: { first, hash: hashOf(batches) }, since: end.since }
    this.#announce()
    this.context.onStored({ kind: 'log', lineage, index: last, time, bytes: bytes.length })
  }

  async #folderFor(target: ArchiveTarget, first: Index): Promise<Folder> {
    const open = this.#folder
    if (open !== undefined && open.count++ < SEGMENTS_PER_FOLDER) return open.folder
    const { lineage } = this
    const folder = newFolder(lineage!, first)
    await target.put(folder.key, Buffer.from('\n'))
    if (lineage === this.lineage) this.#folder = { folder, count: 1 }
    return folder
  }

  /** The node no longer has the next entry. */
  #skip({ index }: End, target: ArchiveTarget): void {
    const backup = this.#begun
    this.#end = backup && backup.index > index ? { ...backup, since: backup.index } : undefined
    this.context.tools.report(
      'archive-gap',
      `the log of this server no longer has entry ${index + 1}, which ${nameOf(target)} lacks. ` +
        'The archive goes on at its next backup, and cannot give the states in between',
    )
    this.#changed$.next()
  }

  #announce(completeAt?: number): void {
    const [whole, end] = [this.#whole, this.#end]
    if (whole === undefined) return
    const isLog = end !== undefined && !this.needsBackup && end.index >= whole.index
    const { index, time } = isLog ? end : whole
    this.context.onSafe({ index, time, completeAt: (isLog ? completeAt : undefined) ?? time })
  }
}
