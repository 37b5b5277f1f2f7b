import { hasRoomForThread, startHelper } from '../../../disk/startThread.ts'
import { isThere } from '../../../disk/blocking.ts'
import { messageWithFlag } from '../../../permissions.ts'
import { Calls } from '../thread/calls.ts'
import {
  BEGIN_READ,
  checkpointsHere,
  SETTINGS,
  type Request,
  type Row,
  type Thread,
} from './checkpointsHere.ts'
import type { Driver } from '../drivers.ts'
import { messageOf } from '../errors.ts'
import { findingIn, INDEXES, INTEGRITY_CHECK } from './integrity.ts'
import { lackBehind } from './shortages.ts'
import type { Waits } from './waits.ts'
import type { Frames } from './walFile.ts'

type Mode = 'passive' | 'truncate'

/** Looks at the pages that a checkpoint has copied, while the WAL still has them. */
interface CopyCheck {
  /** Runs each statement that writes to the main file. */
  copying?(copy: () => Promise<Frames>): Promise<Frames>
  check(frames: Frames): Promise<void>
}

/** A text instead of a file, so that the bundle of an application contains it. `read` and `end` use a second connection. */
const PROGRAM = `
const { parentPort, workerData } = require('node:worker_threads')
const library = require(workerData.module)
const connect = () => new (library.DatabaseSync ?? library)(workerData.path)
const database = connect()
let reader
database.exec('${SETTINGS}')
const actions = {
  start() {},
  close: () => void (reader?.close(), database.close()),
  all: (sql) => database.prepare(sql).all(),
  read(sql) {
    reader ??= connect()
    if (sql) return reader.prepare(sql).all()
    reader.exec('${BEGIN_READ}')
  },
  end: () => void reader.exec('rollback'),
}
parentPort.on('message', ([ticket, [action, sql]]) => {
  try {
    parentPort.postMessage([ticket, actions[action](sql) ?? []])
  } catch (error) {
    parentPort.postMessage([ticket, String(error.message)])
  }
})`

/** Copies the WAL into the main file in a thread, because a checkpoint waits for the disk twice. */
export class Checkpointer {
  #thread: Thread | undefined
  #checking: Promise<unknown> = Promise.resolve()

  constructor(
    private readonly driver: Driver,
    private readonly path: string,
    private readonly waits: Waits,
    private readonly copyCheck?: CopyCheck,
  ) {}

  /** Waits during a shortage, unless `signal` ends that. */
  run(mode: Mode, signal?: AbortSignal): Promise<Frames> {
    return this.waits.run(() => this.#checkpoint(mode), { signal })
  }

  async #checkpoint(mode: Mode): Promise<Frames> {
    const copy = async (how: Mode) =>
      (await this.#call('all', `pragma wal_checkpoint(${how})`))[0] as unknown as Frames
    const checkpoint = (how: Mode) => this.copyCheck?.copying?.(() => copy(how)) ?? copy(how)
    const { copyCheck } = this
    if (copyCheck === undefined) return checkpoint(mode)
    const frames = await this.#whileReading(async () => {
      const copied = await checkpoint('passive')
      await copyCheck.check(copied)
      return copied
    })
    return mode === 'truncate' && frames.log === frames.checkpointed ? checkpoint(mode) : frames
  }

  /** While a reader is open, no writer starts the WAL anew. A failed call has closed it together with its thread. */
  async #whileReading<T>(work: () => Promise<T>): Promise<T> {
    await this.#call('read')
    return work().finally(() => this.#thread && this.#call('end'))
  }

  /**
   * Resolves once a check of the present database has begun. It takes the thread with it, so that no checkpoint waits for
   * it. Checks run one after the other.
   */
  async beginCheck(): Promise<{ readonly finding: Promise<string | undefined> }> {
    await this.waits.run(() => this.#call('read'))
    const thread = this.#thread!
    this.#thread = undefined
    const select = (sql: string) => thread.call(['read', sql])
    const finding = this.#checking
      .then(async () => findingIn(await select(INTEGRITY_CHECK), () => select(INDEXES)))
      .finally(() => closeThread(thread))
    this.#checking = finding.catch(() => {})
    return { finding }
  }

  /** After any error the connection may be of no use, as one that SQLite has opened for reading only. */
  async #call(...request: Request): Promise<Row[]> {
    const thread = (this.#thread ??= await this.#start())
    const reply = await thread.call(request).catch(messageOf)
    if (typeof reply !== 'string') return reply
    this.#thread = undefined
    const error = new Error(`cannot checkpoint ${this.path}: ${reply}`)
    // Closing can free space, and takes long enough for others to free some.
    if (lackBehind(error, this.path) === 'space') Object.assign(error, { code: 'ENOSPC' })
    await closeThread(thread)
    throw error
  }

  /** Without descriptors, Node.js and the drivers fail with many errors, such as that of a missing module. */
  async #start(): Promise<Thread> {
    const { module } = this.driver
    // A deploy may have removed the folder of this release, and a new thread would load the driver from there.
    const canLoad = module.startsWith('node:') || isThere(module)
    if (!canLoad || !hasRoomForThread()) return checkpointsHere(this.driver, this.path)
    const workerData = { module, path: this.path }
    // Only Yarn's loader has to run again, because it finds the driver's own packages.
    const env = { ...process.env, ...(process.versions.pnp === undefined && { NODE_OPTIONS: '' }) }
    let thread: Thread | undefined
    try {
      thread = new Calls<Request, Row[] | string>(startHelper(PROGRAM, { workerData, env }))
      await thread.call(['start'])
      return thread
    } catch (cause) {
      await thread?.close()
      // Node.js starts no thread once a deploy has removed the working directory.
      if (/ENOENT.*uv_cwd/.test(messageOf(cause))) return checkpointsHere(this.driver, this.path)
      throw new Error(
        `cannot start a thread to checkpoint ${this.path}: ${messageWithFlag(cause)}`,
        {
          cause,
        },
      )
    }
  }

  /** Waits for a check, because no driver can interrupt one. */
  async close(): Promise<void> {
    const thread = this.#thread
    this.#thread = undefined
    await this.#checking
    if (thread !== undefined) await closeThread(thread)
  }
}

async function closeThread(thread: Thread): Promise<void> {
  if (!thread.hasFailed) await thread.call(['close']).catch(() => {})
  await thread.close()
}
