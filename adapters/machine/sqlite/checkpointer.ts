import { Worker } from 'node:worker_threads'
import { Calls } from './calls.ts'
import type { Driver } from './drivers.ts'
import { messageOf } from './errors.ts'
import { mayLackDescriptors } from './shortages.ts'
import type { Waits } from './waits.ts'

/** The frames of the WAL, and how many of them the main file has. Both are -1 while another checkpoint runs. */
export interface Frames {
  readonly log: number
  readonly checkpointed: number
}

type Mode = 'passive' | 'truncate'
type Thread = Calls<Mode | 'start' | 'close', Frames | string>

/** A text instead of a file, so that the bundle of an application contains it. */
const PROGRAM = `
const { parentPort, workerData } = require('node:worker_threads')
const library = require(workerData.module)
const database = new (library.DatabaseSync ?? library)(workerData.path)
database.exec('pragma busy_timeout = 20; pragma synchronous = normal; pragma checkpoint_fullfsync = on')
parentPort.on('message', ([ticket, mode]) => {
  if (mode === 'start') return parentPort.postMessage([ticket])
  try {
    const reply = mode === 'close' ? void database.close() : database.prepare('pragma wal_checkpoint(' + mode + ')').all()[0]
    parentPort.postMessage([ticket, reply])
  } catch (error) {
    parentPort.postMessage([ticket, 'cannot checkpoint ' + workerData.path + ': ' + error.message])
  }
})`

/** Copies the WAL into the main file in a thread, because a checkpoint waits for the disk twice. */
export class Checkpointer {
  #thread: Thread | undefined

  constructor(
    private readonly driver: Driver,
    private readonly path: string,
    private readonly waits: Waits,
  ) {}

  /** Waits during a shortage, unless `signal` ends that. */
  run(mode: Mode, signal?: AbortSignal): Promise<Frames> {
    return this.waits.run(() => this.#checkpoint(mode), { signal })
  }

  async #checkpoint(mode: Mode): Promise<Frames> {
    const reply = await (this.#thread ??= await this.#start()).call(mode)
    if (typeof reply !== 'string') return reply
    if (mayLackDescriptors(reply)) await this.close()
    throw new Error(reply)
  }

  /** Without descriptors, Node.js and the drivers fail with many errors, such as that of a missing module. */
  async #start(): Promise<Thread> {
    const workerData = { module: this.driver.module, path: this.path }
    let thread: Thread | undefined
    try {
      thread = new Calls(
        new Worker(PROGRAM, { eval: true, workerData, execArgv: ['--no-warnings'] }),
      )
      await thread.call('start')
      return thread
    } catch (cause) {
      await thread?.close()
      throw new Error(`cannot start a thread to checkpoint ${this.path}: ${messageOf(cause)}`, {
        cause,
      })
    }
  }

  async close(): Promise<void> {
    const thread = this.#thread
    this.#thread = undefined
    if (thread?.hasFailed === false) await thread.call('close')
    await thread?.close()
  }
}
