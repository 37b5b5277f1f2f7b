import { join } from 'node:path'
import { Observable } from 'rxjs'
import { DirectoryLocked, type DiskLost } from '../../../lib/protocol/errors.ts'
import type { Notice } from '../../../lib/protocol/storage.ts'
import { removeIfThere, type FileSystem } from '../../disk/fileSystem.ts'
import { makeDirectory } from '../../disk/publish.ts'
import { descriptorNotice, recordNotice, Shortage } from '../../disk/shortage.ts'
import { waitForDescriptors } from '../../disk/waitForDescriptors.ts'
import { writeFileHere } from '../../disk/wholeFiles.ts'
import { examine, LOSS_FILE, type Examination, type Findings, type Loss } from './findings.ts'
import type { Release } from './livenessFile.ts'
import { lockDirectory } from './lock.ts'
import type { LoadedLog } from './log/readLog.ts'
import { encodeRecord, RECORD_FILE, writeRecord } from './replicaRecord.ts'
import { finishSettingAside, setAside, type DamageReport } from './setAside.ts'
import { asRaftError, type Handover } from './storage.ts'

/** A directory from before its node exists. The storage takes over the lock and the log, so that nothing is read twice. */
export class Claim<T> implements Handover {
  #findings!: Findings<T>
  #log: LoadedLog | undefined
  #release: Release | undefined
  #isLost = false
  #holder = { isLeaving: () => false, lost: (): void => void (this.#isLost = true) }
  #writing: Promise<unknown> = Promise.resolve()

  private constructor(
    private readonly files: FileSystem,
    readonly directory: string,
  ) {}

  /** Creates, locks and reads the directory. Rejects with `StorageError`, but not for damage. */
  static async of<T>(
    files: FileSystem,
    directory: string,
    examination: Examination<T>,
  ): Promise<Claim<T>> {
    const claim = new Claim<T>(files, directory)
    try {
      await makeDirectory(files, directory)
      claim.#release = await lockDirectory(
        directory,
        () => claim.#holder.isLeaving(),
        () => claim.#holder.lost(),
      )
      await finishSettingAside(files, directory)
      const { findings, log } = await examine(files, directory, examination)
      claim.#findings = findings
      claim.#log = log
      return claim
    } catch (error) {
      await claim.release()
      throw asRaftError(error, directory)
    }
  }

  get findings(): Findings<T> {
    return this.#findings
  }

  /** Moves the storage's files into a new folder `damaged-N`, and resolves with its path. Release the claim after it. */
  async setAside(report: DamageReport): Promise<string> {
    if (this.#isLost) throw new DirectoryLocked(this.directory)
    return setAside(this.files, this.directory, report).catch((error: unknown) => {
      throw asRaftError(error, this.directory)
    })
  }

  /** Completes when the record is durable. While space or descriptors are short it waits, and emits notices. */
  save(record: object): Observable<Notice> {
    const { directory } = this
    return new Observable((subscriber) => {
      const ending = new AbortController()
      const shortage = (resource: 'space' | 'descriptors', noticeOf: typeof recordNotice) =>
        new Shortage(resource, (is) => subscriber.next(noticeOf(directory, is)), ending.signal)
      const files = waitForDescriptors(this.files, shortage('descriptors', descriptorNotice))
      const write = () => writeRecord(files, directory, record)
      this.#writing = this.#writing
        .then(() => (subscriber.closed ? undefined : shortage('space', recordNotice).wait(write)))
        .then(
          () => subscriber.complete(),
          (error: unknown) => subscriber.error(asRaftError(error, directory)),
        )
      return () => ending.abort()
    })
  }

  /** Makes the next start find this damage. It waits for the disk, because the application may end the process next. */
  noteLoss({ id: server, index, lastIndex }: DiskLost): void {
    const loss: Loss = { server, identity: this.#findings.identity, index, lastIndex }
    try {
      writeFileHere(join(this.directory, LOSS_FILE), encodeRecord(loss), true)
    } catch {
      // The application must read why the node stops, and not that this failed.
    }
  }

  /** Frees the directory, unless a storage has taken it. Never rejects. */
  async release(): Promise<void> {
    const release = this.#release
    this.#release = this.#log = undefined
    await release?.().catch(() => undefined)
  }

  takeLock(isLeaving: () => boolean, lost: () => void): Release | undefined {
    const release = this.#release
    if (release === undefined) return undefined
    this.#release = undefined
    this.#holder = { isLeaving, lost }
    if (this.#isLost) lost()
    return () => this.#writing.then(release)
  }

  async takeLog(): Promise<LoadedLog | undefined> {
    const log = this.#log
    this.#log = undefined
    // After a crash, the new log must not meet the id of a lost one.
    if (log && !this.#findings.hasLog)
      await removeIfThere(this.files, join(this.directory, RECORD_FILE))
    return log
  }
}
