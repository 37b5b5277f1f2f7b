import { spawnSync } from 'node:child_process'
import { closeSync, openSync, writeSync } from 'node:fs'
import { constants } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { readJournal, type Call, type CallName, type Mark } from './journal.ts'

export interface Fault {
  readonly code: 'EIO' | 'ENOSPC' | 'EMFILE' | 'NO_PROGRESS'
  /** The fault fails all these calls for a while. Without them, any call can fail, and does so once. */
  readonly lasts?: readonly CallName[]
  /** A node must wait for its end, and may not stop. */
  readonly isShortage?: true
  /** The error must name its cause. */
  readonly cause: RegExp
}

export const FAULTS = {
  EIO: { code: 'EIO', cause: /EIO|I\/O error/i },
  ENOSPC: {
    code: 'ENOSPC',
    lasts: ['create', 'write', 'sync', 'mkdir', 'rename', 'link'],
    isShortage: true,
    cause: /ENOSPC|space|full/,
  },
  EMFILE: {
    code: 'EMFILE',
    lasts: ['create', 'open', 'list'],
    isShortage: true,
    cause: /EMFILE|descriptor/,
  },
  // SQLite takes a write of no bytes for a full disk.
  NO_PROGRESS: { code: 'NO_PROGRESS', lasts: ['write'], cause: /no progress|full/ },
} as const satisfies Record<string, Fault>

/** Longer than the first delays of each retry, and than the silence before a notice. */
const SHORTAGE_MS = 350

/** The `nth` call of a site gets the fault. */
export interface Injection {
  readonly fault: keyof typeof FAULTS
  readonly site: string
  readonly nth: number
}

/** Compiles the shim, and returns the environment of a process that has it. */
export function buildShim(folder: string): NodeJS.ProcessEnv {
  const source = fileURLToPath(new URL('shim.c', import.meta.url))
  const library = `${folder}/shim.so`
  const { error, status, stderr } = spawnSync('cc', ['-shared', '-fPIC', '-o', library, source])
  if (status !== 0)
    throw new Error(`the sweep needs Linux and the C compiler cc: ${String(error ?? stderr)}`)
  // With io_uring, Node.js would bypass the C library. A new variable could move the others while a thread reads them.
  return {
    ...process.env,
    LD_PRELOAD: library,
    UV_USE_IO_URING: '0',
    DISKS_PLAN: '',
    DISKS_SYSTEM: '',
  }
}

/** Has the shim watch `home/own` and `home/peer`. A process has one at a time. */
export class WatchedDisk {
  readonly #path: string
  #fd: number | undefined

  constructor(home: string, injection?: Injection) {
    this.#path = `${home}/journal`
    this.#fd = openSync(this.#path, 'a')
    const plan = [this.#fd, `${home}/`, ...(injection ? planOf(injection) : [])]
    Object.assign(process.env, { DISKS_PLAN: plan.join('\t'), DISKS_SYSTEM: 'watched' })
  }

  mark(mark: Mark): void {
    if (this.#fd !== undefined) writeSync(this.#fd, `${JSON.stringify(mark)}\n`)
  }

  /** The shim cannot tell which replica opens a file of the system. */
  async forPeer<T>(start: () => Promise<T>): Promise<T> {
    process.env['DISKS_SYSTEM'] = ''
    return start().finally(() => (process.env['DISKS_SYSTEM'] = 'watched'))
  }

  shortageEnds = (): Promise<void> => sleep(SHORTAGE_MS)

  /** With an injection, the calls that have failed. */
  failedCalls(): Call[] {
    return readJournal(this.#path).filter((line) => line.type === 'call')
  }

  end(): void {
    if (this.#fd === undefined) return
    process.env['DISKS_PLAN'] = ''
    // The shim holds its lock for this call too, so no thread writes to the journal afterwards.
    closeSync(this.#fd)
    this.#fd = undefined
  }
}

function planOf({ fault, site, nth }: Injection): (string | number)[] {
  const { code, lasts }: Fault = FAULTS[fault]
  const errno = code === 'NO_PROGRESS' ? -1 : constants.errno[code]
  return [nth, errno, SHORTAGE_MS, lasts?.join() ?? 'nothing', site]
}
