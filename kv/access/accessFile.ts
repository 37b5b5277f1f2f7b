import { statSync } from 'node:fs'
import { BehaviorSubject, filter, map, timer, type Observable } from 'rxjs'
import { messageOf } from 'rxraft'
import {
  NOBODY,
  parseAccessList,
  type AccessList,
} from '../../extensions/admin/access/accessList.ts'
import { readText } from './files.ts'
import { logLine, type LogLine } from '../../extensions/admin/monitoring/logLine.ts'

/** Milliseconds between two looks at the file. File system events would stop when it is replaced. */
const PAUSE = 1_000

/** The access file, which says who may use the HTTP port. Reads it again when it changes. */
export class AccessFile {
  readonly #list$: BehaviorSubject<AccessList>
  #stamp: Stamp
  /** Why the last read failed. Such a read is repeated even if the file stays the same. */
  #failure: string | undefined

  /** Throws if the file cannot be read or has an invalid line. */
  constructor(private readonly path: string) {
    this.#stamp = stampOf(path)
    const list = parseAccessList(readText(path))
    const [fault] = list.faults
    if (fault !== undefined) throw new Error(`${path}: ${fault}`)
    this.#list$ = new BehaviorSubject(list)
  }

  get list(): AccessList {
    return this.#list$.value
  }

  /** Lines that grant less than they say. */
  get warnings(): string[] {
    return (this.list.warnings ?? []).map((warning) => `${this.path}: ${warning}`)
  }

  /** Emits at once, and after each time that the file is read again. */
  get changed$(): Observable<unknown> {
    return this.#list$.asObservable()
  }

  /** Reads the file again when it has changed since the last read, and emits a log line about the result. */
  watch(pause = PAUSE): Observable<LogLine> {
    return timer(0, pause).pipe(
      map(() => this.#check()),
      filter((line) => line !== undefined),
    )
  }

  /** If the file is missing, lock everybody out: an operator may have deleted it to do so. */
  #check(): LogLine | undefined {
    const [before, failure] = [this.#stamp, this.#failure]
    this.#stamp = stampOf(this.path)
    if (this.#stamp.version === before.version && failure === undefined) return undefined
    try {
      const list = parseAccessList(readText(this.path))
      this.#failure = undefined
      this.#list$.next(list)
      return this.#describe(list, this.#stamp.isUnlinked && !before.isUnlinked)
    } catch (error) {
      this.#failure = messageOf(error)
      if (this.#failure === failure) return undefined
      this.#list$.next(NOBODY)
      const message = `nobody has access, because the access file cannot be read: ${this.#failure}`
      return logLine('access-file-invalid', message)
    }
  }

  #describe({ entries, faults, warnings = [] }: AccessList, isOutdated: boolean): LogLine {
    const { length } = entries
    const counted = `${this.path} gives access to ${length} ${length === 1 ? 'token or certificate' : 'tokens and certificates'}`
    const problems = [...faults, ...warnings, ...(isOutdated ? [OUTDATED] : [])]
    const code = problems.length === 0 ? 'access-file-read' : 'access-file-invalid'
    return logLine(code, [counted, ...problems].join('; '))
  }
}

const OUTDATED =
  'the file was replaced outside of its mount, so this server still sees the old one: restart it, and mount the folder in place of the file'

interface Stamp {
  /** Changes whenever the file is written or replaced, also behind a symbolic link. */
  readonly version: string
  /** Whether only a mount keeps the file, as in a container after an editor on the host has saved it. */
  readonly isUnlinked: boolean
}

function stampOf(path: string): Stamp {
  try {
    const { ino, ctimeNs, mtimeNs, size, nlink } = statSync(path, { bigint: true })
    return { version: [ino, ctimeNs, mtimeNs, size, nlink].join(), isUnlinked: nlink === 0n }
  } catch {
    return { version: 'missing', isUnlinked: false }
  }
}
