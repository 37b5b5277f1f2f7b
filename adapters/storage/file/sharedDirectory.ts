import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { firstValueFrom, timer } from 'rxjs'
import { ConfigError, CorruptLog, DirectoryLocked } from '../../../lib/protocol/errors.ts'
import {
  backgroundFileSystem,
  nodeFileSystem as files,
  OWNER_ONLY,
  readIfThere,
  removeIfThere,
} from '../../disk/fileSystem.ts'
import { realDirectory } from '../../disk/links.ts'
import { makeDirectory, replaceFile } from '../../disk/publish.ts'
import { untilAvailable } from '../../disk/untilAvailable.ts'
import { IDENTITY_FILE, readLines } from './identity.ts'
import { isHeld, lockDirectory } from './lock.ts'
import { decodeRecord, encodeRecord, RECORD_FILE } from './replicaRecord.ts'
import { asRaftError } from './storage.ts'

/** The folder with the secret, and an empty file `PLACE-PORT` for each process. A name needs no space, and is never torn. */
const PROCESSES = 'rxraft-processes'
const PLACE = /^replica-([1-9]\d{0,5})$/
const PORT_FILE = /^(\d+)-(\d+)$/

const LOCK_RETRY_MS = 20
const LOCK_ATTEMPTS = 1_000

/** A running process looks at the secret twice a second. */
const SECRET_RETRY_MS = 100
const SECRET_ATTEMPTS = 20

/** The directory of one replica, as another process sees it. A damaged file counts as missing. */
export interface Place<T> {
  readonly number: number
  readonly path: string
  readonly isTaken: boolean
  /** The confirmed identity of its cluster. */
  readonly identity: string | undefined
  /** The id of its server, which outlives a lost record. */
  readonly server?: string | undefined
  /** The name of its cluster, if that has one. */
  readonly cluster?: string | undefined
  readonly record: T | undefined
}

/**
 * A directory that the processes of one host share. It is the first place itself, so that the data of a single server
 * goes on, and a process without `sameHost` cannot begin a second cluster in it. All methods reject with `RaftError`.
 * For rxraft's own entry points: it may change in any release.
 */
export class SharedDirectory<T> {
  readonly path: string
  readonly #processes: string
  #opened: { readonly secret: string; readonly directory: string } | undefined

  constructor(
    given: string,
    private readonly parseRecord: (json: string) => T,
  ) {
    this.path = realDirectory(given)
    this.#processes = join(this.path, PROCESSES)
  }

  pathOf(number: number): string {
    return number === 1 ? this.path : join(this.path, `replica-${number}`)
  }

  /** Creates what is missing, closes it to other users, and resolves with the secret of its processes. */
  open(): Promise<string> {
    return this.#failing(async () => {
      await makeDirectory(files, this.path)
      await this.#makeFolder()
      const secret =
        (await this.#awaitSecret()) ?? (await this.#offerSecret(randomBytes(32).toString('hex')))
      const directory = await files.identify(this.path)
      this.#opened = { secret, directory }
      // A copy of the directory has the same secret and ports, and must not reach the original.
      return `${secret} ${directory}`
    })
  }

  /** Puts the secret back if it is lost or damaged: with a new one, a new process could not reach this one. */
  keepSecret(): Promise<void> {
    return this.#failing(async () => {
      const { secret, directory } = this.#opened!
      if ((await this.#readSecret(backgroundFileSystem)) !== undefined) return
      if ((await files.identify(this.path)) !== directory) return
      await this.#makeFolder()
      await this.#offerSecret(secret)
    })
  }

  /** All places, the first one first. */
  places(): Promise<Place<T>[]> {
    return this.#failing(async () => {
      const found = (await files.list(this.path)).map((name) => Number(PLACE.exec(name)?.[1]))
      const numbers = [1, ...found.filter((number) => number > 1).sort((a, b) => a - b)]
      return Promise.all(numbers.map((number) => this.#look(number)))
    })
  }

  /** Creates the folder of a place if it is missing. */
  add(number: number): Promise<void> {
    return this.#failing(() => makeDirectory(files, this.pathOf(number)))
  }

  /** The paths of folders that have the files of a server. */
  servers(): Promise<string[]> {
    return this.#failing(async () => {
      const paths = (await files.list(this.path)).map((name) => join(this.path, name))
      const hasServer = async (path: string): Promise<boolean> =>
        (await files.list(path).catch((): string[] => [])).includes(IDENTITY_FILE)
      const found = await Promise.all(paths.map(hasServer))
      return paths.filter((_, at) => found[at])
    })
  }

  /** The ports that processes have announced. A killed one leaves its port behind. */
  ports(): Promise<{ place: number; port: number }[]> {
    return this.#failing(async () =>
      (await backgroundFileSystem.list(this.#processes)).flatMap((name) => {
        const [, place, port] = PORT_FILE.exec(name) ?? []
        return port === undefined ? [] : [{ place: Number(place), port: Number(port) }]
      }),
    )
  }

  announce(place: number, port: number): Promise<void> {
    return this.#failing(() => files.writeText(this.#portFile(place, port), '', 'w'))
  }

  withdraw(place: number, port: number): Promise<void> {
    return this.#failing(() => removeIfThere(files, this.#portFile(place, port)))
  }

  #portFile(place: number, port: number): string {
    return join(this.#processes, `${place}-${port}`)
  }

  /** Creates the folder of the processes if it is missing, and closes it to other users. */
  async #makeFolder(): Promise<void> {
    await makeDirectory(files, this.#processes)
    // Windows has no such modes: a folder inherits the access list of its parent.
    const user = process.geteuid?.()
    if (user === undefined) return
    const { uid, mode } = await files.accessOf(this.#processes)
    if (uid !== user)
      throw new ConfigError(
        'directory',
        this.path,
        `one of this user (${user}), because \`sameHost\` lets no other in. ${this.#processes} belongs to user ${uid}: run as that user`,
      )
    if ((mode & 0o777) !== OWNER_ONLY) await files.changeMode(this.#processes, OWNER_ONLY)
  }

  /** Only running processes have to agree on it, so a damaged one counts as missing. */
  async #readSecret(from = files): Promise<string | undefined> {
    const text = await readIfThere(from, join(this.#processes, 'secret'))
    const secret = /[\da-f]{64}/.exec(text ?? '')?.[0]
    return text === encodeRecord({ secret }) ? secret : undefined
  }

  /** Gives running processes the time to put their secret back. */
  async #awaitSecret(): Promise<string | undefined> {
    for (let attempt = 1; ; attempt++) {
      const secret = await this.#readSecret()
      if (secret !== undefined || attempt === SECRET_ATTEMPTS) return secret
      if (!(await this.places()).some(({ isTaken }) => isTaken)) return undefined
      await firstValueFrom(timer(SECRET_RETRY_MS))
    }
  }

  /** Resolves with the secret of the directory, which is this one unless another process was faster. */
  async #offerSecret(secret: string): Promise<string> {
    const release = await untilAvailable(() => lockDirectory(this.#processes, () => false), {
      pauseAfter: (error, failures) =>
        error instanceof DirectoryLocked && failures < LOCK_ATTEMPTS ? LOCK_RETRY_MS : undefined,
    })
    try {
      const found = await this.#readSecret()
      if (found !== undefined) return found
      await replaceFile(
        files,
        join(this.#processes, 'secret'),
        Buffer.from(encodeRecord({ secret })),
      )
      return secret
    } finally {
      await release()
    }
  }

  async #look(number: number): Promise<Place<T>> {
    const path = this.pathOf(number)
    const isTaken = (await isHeld(path)) ?? (await refusesLock(path))
    const [owner] = await readLines(files, path).catch((error: unknown) => {
      if (error instanceof CorruptLog) return []
      throw error
    })
    const identity = owner?.isConfirmed ? owner.id : undefined
    const record = this.#parse(await readIfThere(files, join(path, RECORD_FILE)))
    return {
      number,
      path,
      isTaken,
      identity,
      server: owner?.server,
      cluster: owner?.cluster,
      record,
    }
  }

  #parse(text: string | undefined): T | undefined {
    try {
      return text === undefined ? undefined : this.parseRecord(decodeRecord(text))
    } catch {
      return undefined
    }
  }

  #failing<R>(work: () => Promise<R>): Promise<R> {
    return work().catch((error: unknown) => Promise.reject(asRaftError(error, this.path)))
  }
}

/** For systems that show a lock only to a process that tries to take it. */
async function refusesLock(path: string): Promise<boolean> {
  try {
    const release = await lockDirectory(path, () => false)
    await release()
    return false
  } catch (error) {
    if (error instanceof DirectoryLocked) return true
    throw error
  }
}
