import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import { StorageError } from '../../../../lib/protocol/errors.ts'
import { changedAt, fillFrom, sizeOf } from '../../../disk/blocking.ts'
import type { DatabaseDamaged } from '../errors.ts'
import { recordDamage } from '../files/localFiles.ts'
import type { Frames } from '../files/walFile.ts'
import { changedFrame, changedPage, FRAMES_PER_TURN, type FirstRead } from './firstRead.ts'
import { ReplacedPages } from './replacedPages.ts'
import { sumOfPage, UNKNOWN, type StoredSums, type WalMark } from './storedSums.ts'
import { committedIn, WalFrames, type Committed } from './walFrames.ts'

/** The patrol takes this share of the time, and saves up for at most one slice. */
const PATROL_SHARE = 0.01
const SLICE_MS = 1
const BYTES_PER_READ = 128 * 1024
const FRAMES_PER_READ = 16

export interface Descriptors {
  readonly main: number
  readonly wal: number
  readonly shm: number
  readonly sums: number
}

/** Takes one step for each read, and returns the damage that it finds. */
type Round = Generator<void, string | undefined>

/**
 * Keeps a checksum of each page of an open database, and compares the files with them.
 *
 * Only a checkpoint writes to the main file. The sums of its pages are on disk before SQLite can start the WAL anew, so
 * after a crash each page has its sum, or a frame in the WAL.
 *
 * No write hides damage: a page is compared before the WAL replaces it, and its new sum comes from the WAL.
 */
export class Pages {
  damage: DatabaseDamaged | undefined
  readonly #sums: StoredSums
  readonly #pageBytes: number
  readonly #buffer = Buffer.alloc(BYTES_PER_READ)
  readonly #page: Buffer
  #wal: Pick<Committed, 'salt' | 'frames'> = { salt: 0n, frames: 0 }
  #replaced: ReplacedPages
  /** The frames of that WAL whose pages have their sums. */
  #copied = 0
  #isMarked = false
  #isClosed = false
  #isInCheckpoint = false
  /** Whether a checkpoint of this server explains a new time of the main file. */
  #isOwnWrite = false
  /** When the files last changed, as far as this server's own writes explain it. */
  #changedAt: { main: number; wal: number }
  #checking: Promise<void> | undefined
  #patrol: Round | undefined
  /** From this time on, the patrol has earned its next slice. */
  #patrolAt = 0

  constructor(
    private readonly path: string,
    private readonly fds: Descriptors,
    { sums, pageBytes }: FirstRead,
  ) {
    this.#sums = sums
    this.#pageBytes = pageBytes
    this.#page = Buffer.alloc(pageBytes)
    this.#replaced = new ReplacedPages(sums.length)
    this.#changedAt = { main: changedAt(fds.main), wal: changedAt(fds.wal) }
  }

  /** Saves the sums of the start. SQLite writes the first page itself when it gives a file its WAL. */
  async begin(): Promise<void> {
    await this.#sumUp(new Map([[0, UNKNOWN]]))
    this.#follow(this.#sums.mark)
  }

  /** One number for the whole main file, after the last checkpoint. */
  digest(): number {
    return this.#sums.digest()
  }

  /** Call it after a commit, and after cutting the WAL. Throws if the commit has replaced a damaged page. */
  afterWrite(): void {
    this.#follow()
    if (this.damage !== undefined) throw this.damage
    this.#changedAt.wal = changedAt(this.fds.wal)
  }

  /** Runs a checkpoint, which must call `copying` and `check`. Nothing is compared meanwhile. */
  async during<T>(checkpoint: () => Promise<T>): Promise<T> {
    this.#isInCheckpoint = true
    try {
      return await checkpoint()
    } finally {
      this.#isInCheckpoint = false
    }
  }

  /** Runs the one statement that writes to the main file. Another program's write before or after it stays visible. */
  async copying<T>(copy: () => Promise<T>): Promise<T> {
    const isOwn = (this.#isOwnWrite = changedAt(this.fds.main) === this.#changedAt.main)
    try {
      return await copy()
    } finally {
      this.#isOwnWrite = false
      if (isOwn) this.#changedAt.main = changedAt(this.fds.main)
    }
  }

  /** Sums up the pages that a checkpoint has copied. The caller keeps SQLite from starting the WAL anew meanwhile. */
  async check({ checkpointed }: Frames): Promise<void> {
    const wal = new WalFrames(this.fds.wal, this.#pageBytes)
    if (checkpointed < 0) return
    this.#follow()
    const { salt, frames } = this.#wal
    const last = wal.salt === salt ? Math.min(checkpointed, frames) : 0
    const pages = new Map<number, number>()
    for (let at = this.#copied; at < last && this.#wal.salt === salt; at++) {
      const { page, check } = wal.read(at)
      if (check === 'wrong' && this.#isCommitted(wal, at)) throw this.condemn(changedFrame(at))
      // SQLite may not have copied a page that a later frame replaces.
      const isCopied = check !== 'wrong' && this.#replaced.lastFrameOf(page) === at
      pages.set(page, isCopied ? sumOfPage(wal.bytes) : UNKNOWN)
      if (at % FRAMES_PER_TURN === FRAMES_PER_TURN - 1) await setImmediate()
    }
    await this.#sumUp(pages)
    if (this.#wal.salt !== salt || last <= this.#copied) return
    this.#copied = last
    this.#isMarked = false
    this.#follow()
  }

  /** Saves the sums of these pages, and of all new ones. It reads a page whose sum is unknown. */
  async #sumUp(pages: Map<number, number>): Promise<void> {
    const sums = this.#sums
    const count = Math.floor(sizeOf(this.fds.main) / this.#pageBytes)
    sums.cutTo(count)
    // A file can grow by pages that no frame has, such as free ones.
    for (let page = sums.length; page < count; page++)
      if (!pages.has(page)) pages.set(page, UNKNOWN)
    let turns = 0
    for (const [page, sum] of pages) {
      if (page >= 0 && page < count) sums.set(page, sum === UNKNOWN ? this.#readSum(page) : sum)
      if (++turns % FRAMES_PER_TURN === 0) await setImmediate()
    }
    await sums.save(this.fds.sums)
  }

  #readSum(page: number): number {
    const isThere = fillFrom(this.fds.main, this.#page, page * this.#pageBytes)
    return isThere ? sumOfPage(this.#page) : UNKNOWN
  }

  /** A checkpoint of another program may have copied a page that waits in the WAL, or cut it off. */
  #hasChanged(page: number): boolean {
    const isWaiting = this.#replaced.lastFrameOf(page) >= this.#copied
    const sum = page < 0 || isWaiting ? UNKNOWN : this.#sums.get(page)
    return sum !== UNKNOWN && this.#readSum(page) !== sum
  }

  /** A command may have read a page that it replaces, and written its damage back as sound data. */
  #compareReplaced({ salt, frames }: Pick<Committed, 'salt' | 'frames'>): void {
    const wal = new WalFrames(this.fds.wal, this.#pageBytes)
    for (let at = this.#wal.frames; at < frames; at++) {
      for (const page of this.#replaced.add(at, wal.readHeader(at))) {
        if (!this.#hasChanged(page)) continue
        const now = committedIn(this.fds.shm)
        if (now?.salt === salt && now.attempted <= at) this.condemn(changedPage(page))
      }
    }
  }

  /** Notices new frames and a new WAL, and marks the sums as belonging to it. */
  #follow(stored?: WalMark): void {
    const now = committedIn(this.fds.shm) ?? this.#wal
    if (now.salt !== this.#wal.salt) {
      // Another program's checkpoint has copied frames that are gone. The next one here sums up all pages anew.
      if (this.#copied < this.#wal.frames) this.#sums.cutTo(0)
      this.#wal = { salt: now.salt, frames: 0 }
      this.#replaced = new ReplacedPages(this.#sums.length)
      this.#copied = 0
      // The mark of the last run still says how much of this WAL the main file has.
      this.#isMarked = stored?.salt === now.salt
    }
    if (now.frames > this.#wal.frames) this.#compareReplaced(now)
    this.#wal = now
    if (this.#isMarked || !this.#sums.isSaved || now.frames === 0) return
    try {
      this.#sums.writeMark(this.fds.sums, { salt: now.salt, copied: this.#copied })
      this.#isMarked = true
    } catch {
      // The next commit tries again.
    }
  }

  #isCommitted(wal: WalFrames, frame: number): boolean {
    const now = committedIn(this.fds.shm)
    return now?.salt === wal.salt && frame < now.frames
  }

  /**
   * Call it before each use of the database. Throws for damage. Returns a promise if the system says that a file was
   * written to: that file is then compared in full.
   */
  guard(isInTransaction: boolean): Promise<void> | undefined {
    if (this.damage !== undefined) throw this.damage
    if (this.#checking !== undefined || this.#isOwnWrite) return this.#checking
    const before = this.#changedAt
    const main = changedAt(this.fds.main)
    // An open transaction writes to the WAL when its cache is full, and a checkpoint can cut it.
    const wal = isInTransaction || this.#isInCheckpoint ? before.wal : changedAt(this.fds.wal)
    if (main === before.main && wal === before.wal) return void this.#walk()
    this.#changedAt = { main, wal }
    this.#checking = this.#finish(main === before.main ? this.#frames() : this.#round())
      .catch((error: unknown) => {
        // The next call has to compare them.
        this.#changedAt = before
        throw error
      })
      .finally(() => (this.#checking = undefined))
      .then((damage) => {
        if (damage !== undefined) throw this.condemn(damage)
        if (this.#isClosed) throw new StorageError(`${this.path} is not open`)
      })
    return this.#checking
  }

  /** Compares all pages, and resolves with the damage. */
  async findDamage(): Promise<string | undefined> {
    const damage = await this.#finish(this.#round())
    if (damage !== undefined) this.condemn(damage)
    return damage
  }

  /** Ends the comparisons that run, before their files are closed. */
  close(): void {
    this.#isClosed = true
  }

  async #finish(round: Round): Promise<string | undefined> {
    for (let begun = performance.now(); !this.#isClosed;) {
      const step = this.#isInCheckpoint ? undefined : round.next()
      if (step?.done === true) return step.value
      if (step !== undefined && performance.now() - begun < SLICE_MS) continue
      await (step === undefined ? sleep(SLICE_MS) : setImmediate())
      begun = performance.now()
    }
    return undefined
  }

  /** A disk that rots leaves the time of a file as it is. So the calls take turns at reading it, and an idle server reads nothing. */
  #walk(): void {
    const begun = performance.now()
    if (begun < this.#patrolAt || this.#isInCheckpoint) return
    let step: ReturnType<Round['next']>
    do step = (this.#patrol ??= this.#round()).next()
    while (step.done !== true && performance.now() - begun < SLICE_MS)
    this.#patrolAt = begun + (performance.now() - begun) / PATROL_SHARE
    if (step.done !== true) return
    this.#patrol = undefined
    if (step.value !== undefined) throw this.condemn(step.value)
  }

  *#round(): Round {
    const [sums, size] = [this.#sums, this.#pageBytes]
    for (let first = 0; first < sums.length; first += BYTES_PER_READ / size) {
      const bytes = this.#buffer.subarray(0, (sums.length - first) * size)
      const isRead = fillFrom(this.fds.main, bytes, first * size)
      for (let at = 0, page = first; at < bytes.length; at += size, page++) {
        if (isRead && sumOfPage(bytes.subarray(at, at + size)) === sums.get(page)) continue
        this.#follow()
        if (this.#hasChanged(page)) return changedPage(page)
      }
      yield
    }
    return yield* this.#frames()
  }

  *#frames(): Round {
    this.#follow()
    const wal = new WalFrames(this.fds.wal, this.#pageBytes)
    const { salt, frames } = this.#wal
    for (let at = this.#copied; at < frames && this.#wal.salt === salt; at++) {
      if (wal.read(at).check === 'wrong' && this.#isCommitted(wal, at)) return changedFrame(at)
      if (at % FRAMES_PER_READ === FRAMES_PER_READ - 1) yield
    }
    return undefined
  }

  /** Fails all later calls. */
  condemn(reason: string): DatabaseDamaged {
    return (this.damage ??= recordDamage(this.path, reason))
  }
}
