import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { EXIT_REMOVED } from '../../cli/io.ts'
import { Child } from '../rig/child.ts'
import { inside, type Site } from './network.ts'
import type { ProcessFaults } from './processFaults.ts'

const cli = fileURLToPath(new URL('../../dist/kv/cli.js', import.meta.url))

/** The end of one process of a server. */
export interface Exit {
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
  /** The end of its output. */
  readonly output: string
  /** Whether a fault explains this exit. */
  readonly isExcused: boolean
}

const OUTPUT_CHARACTERS = 8_000

/** Delay before a server that exited by itself is restarted. */
const RESTART_DELAY_MS = 300

/** Restarts of a removed server, as by a supervisor that ignores its exit code. */
const MAX_RESTARTS_AFTER_REMOVAL = 2

/** One server of the cluster, across restarts. */
export class Server {
  readonly url: string
  /** Directory of the log. */
  readonly data: string
  readonly exits: Exit[] = []
  #incarnation: { child: Child; exited: Promise<void>; isExcused: boolean } | undefined
  #holdCount = 0
  #excuseCount = 0
  /** Number of times that the server has reported a full disk. */
  diskFullNotices = 0
  #output = ''
  #isLeaving = false
  #restartsAfterRemoval = 0
  #isClosed = false

  constructor(
    readonly id: string,
    readonly site: Site,
    /** Mount point of the disk. */
    readonly disk: string,
    readonly faults: ProcessFaults,
    private readonly args: readonly string[],
    /** A witness votes, and has no data to report. */
    readonly isWitness = false,
  ) {
    this.data = join(disk, id)
    this.url = `http://${site.host}:${site.httpPort}`
  }

  /** The last lines of the current process. */
  get lastOutput(): string {
    return this.#output.trim().split('\n').slice(-3).join(' | ')
  }

  get isRunning(): boolean {
    return this.#incarnation !== undefined
  }

  start(): void {
    if (this.#incarnation !== undefined || this.#isClosed) return
    const { site } = this
    const command = [process.execPath, cli, 'serve', '--id', this.id, '--data', this.data]
    const places = ['--listen', `${site.host}:${site.peerPort}`]
    const web = ['--http', `${site.host}:${site.httpPort}`]
    const [program, ...args] = inside(site, [...command, ...places, ...web, ...this.args])
    const child = new Child(program!, args, {
      // The server stops when this channel closes, and so when this process dies.
      stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
      env: { ...process.env, ...this.faults.environment() },
    })
    this.#output = ''
    for (const stream of [child.process.stdout!, child.process.stderr!]) {
      stream.on('data', (chunk: Buffer) => {
        const text = chunk.toString()
        this.#output = (this.#output + text).slice(-OUTPUT_CHARACTERS)
        this.diskFullNotices += text.split(' is full: ').length - 1
      })
    }
    const exited = child.exited.then(({ code, signal }) => this.#onExit(code, signal, this.#output))
    const isExcused = this.#excuseCount > 0 || this.faults.isFailing
    this.#incarnation = { child, exited, isExcused }
  }

  /** Kills the process and waits for its exit. */
  async kill(): Promise<void> {
    const incarnation = this.#incarnation
    if (incarnation === undefined) return
    incarnation.isExcused = true
    incarnation.child.signal('SIGKILL')
    await incarnation.exited
  }

  /** Prevents restarts until the returned function is called. Holds can overlap. */
  hold(): () => void {
    this.#holdCount++
    return () => {
      this.#holdCount--
      if (this.#holdCount === 0) this.start()
    }
  }

  /**
   * Excuses exits of every process that runs before the returned function is called: the fault may have
   * broken its disk.
   */
  excuse(): () => void {
    this.#excuseCount++
    if (this.#incarnation !== undefined) this.#incarnation.isExcused = true
    return () => this.#excuseCount--
  }

  /** From now on the server may stop because it was removed. */
  expectRemoval(): void {
    this.#isLeaving = true
  }

  signal(signal: NodeJS.Signals): void {
    this.#incarnation?.child.signal(signal)
  }

  /** Process state that the kernel reports: `T` is stopped. */
  get processState(): string | undefined {
    try {
      const stat = readFileSync(`/proc/${this.#incarnation?.child.process.pid}/stat`, 'utf8')
      return stat.slice(stat.lastIndexOf(')') + 2)[0]
    } catch {
      return undefined
    }
  }

  /** Kills the process for good, without waiting. */
  close(): void {
    this.#isClosed = true
    this.signal('SIGKILL')
  }

  /** Kills the process for good, and waits for its exit. */
  async end(): Promise<void> {
    this.close()
    await this.#incarnation?.exited
  }

  #onExit(code: number | null, signal: NodeJS.Signals | null, output: string): void {
    const isRemoved = this.#isLeaving && code === EXIT_REMOVED
    const isExcused = isRemoved || (this.#incarnation?.isExcused ?? false)
    this.#incarnation = undefined
    if (this.#isClosed) return
    this.exits.push({ code, signal, output, isExcused })
    if (
      signal === 'SIGKILL' ||
      (isRemoved && ++this.#restartsAfterRemoval > MAX_RESTARTS_AFTER_REMOVAL)
    )
      return
    setTimeout(() => this.#holdCount === 0 && this.start(), RESTART_DELAY_MS)
  }
}
