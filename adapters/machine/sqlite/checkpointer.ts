import { Worker } from 'node:worker_threads'
import { Calls } from './calls.ts'
import type { Driver } from './drivers.ts'

/** The frames of the WAL, and how many of them the main file has. Both are -1 while another checkpoint runs. */
export interface Frames {
  readonly log: number
  readonly checkpointed: number
}

type Mode = 'passive' | 'truncate'

/** A text instead of a file, so that the bundle of an application contains it. */
const PROGRAM = `
const { parentPort, workerData } = require('node:worker_threads')
const library = require(workerData.module)
const database = new (library.DatabaseSync ?? library)(workerData.path)
database.exec('pragma busy_timeout = 20; pragma synchronous = normal; pragma checkpoint_fullfsync = on')
parentPort.on('message', ([ticket, mode]) => {
  try {
    const reply = mode === 'close' ? void database.close() : database.prepare('pragma wal_checkpoint(' + mode + ')').all()[0]
    parentPort.postMessage([ticket, reply])
  } catch (error) {
    throw new Error('cannot checkpoint ' + workerData.path + ': ' + error.message)
  }
})`

/** Copies the WAL into the main file in a thread, because a checkpoint waits for the disk twice. */
export class Checkpointer {
  #thread: Calls<Mode | 'close', Frames> | undefined

  constructor(
    private readonly driver: Driver,
    private readonly path: string,
  ) {}

  run(mode: Mode): Promise<Frames> {
    const workerData = { module: this.driver.module, path: this.path }
    this.#thread ??= new Calls(
      new Worker(PROGRAM, { eval: true, workerData, execArgv: ['--no-warnings'] }),
    )
    return this.#thread.call(mode)
  }

  async close(): Promise<void> {
    if (this.#thread?.hasFailed === false) await this.#thread.call('close')
    await this.#thread?.close()
  }
}
