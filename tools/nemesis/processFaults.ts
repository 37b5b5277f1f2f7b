import { existsSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { run } from './command.ts'

/** Libraries to preload into the servers, as far as this machine has them. */
export interface Libraries {
  readonly shim?: string
  readonly faketime?: string
}

/** Compiles the library that makes flushes fail. Throws without a compiler. */
export function compileShim(directory: string): string {
  const library = join(directory, 'shim.so')
  const source = fileURLToPath(new URL('shim.c', import.meta.url))
  run('gcc', ['-O2', '-shared', '-fPIC', '-o', library, source, '-ldl'])
  return library
}

/** Finds libfaketime for programs with threads, where Debian installs it. Throws if it is missing. */
export function findFaketime(): string {
  const folders = ['/usr/lib', ...readdirSync('/usr/lib').map((name) => join('/usr/lib', name))]
  const paths = folders.map((folder) => join(folder, 'faketime/libfaketimeMT.so.1'))
  const found = paths.find((path) => existsSync(path))
  if (found === undefined) throw new Error('libfaketime is not installed')
  return found
}

/** Injects faults into the process of one server, through files that its preloaded libraries read. */
export class ProcessFaults {
  readonly #clock: string
  readonly #switch: string
  readonly #count: string
  #isFailing = false

  constructor(
    directory: string,
    id: string,
    private readonly libraries: Libraries,
  ) {
    this.#clock = join(directory, `${id}.clock`)
    this.#switch = join(directory, `${id}.switch`)
    this.#count = join(directory, `${id}.count`)
    this.setClock('+0')
  }

  environment(): Record<string, string> {
    const { shim, faketime } = this.libraries
    const preload = [shim, faketime].filter((library) => library !== undefined)
    return {
      ...(preload.length === 0 ? {} : { LD_PRELOAD: preload.join(':') }),
      NEMESIS_SWITCH: this.#switch,
      NEMESIS_COUNT: this.#count,
      FAKETIME_TIMESTAMP_FILE: this.#clock,
      FAKETIME_CACHE_DURATION: '1',
      // Node uses the monotonic clock for timeouts. Only the wall clock should jump.
      DONT_FAKE_MONOTONIC: '1',
    }
  }

  /** Changes the wall clock. Takes the format of libfaketime, such as `+3600` or `-7200 x10`. */
  setClock(offset: string): void {
    writeFileSync(`${this.#clock}.new`, `${offset}\n`)
    renameSync(`${this.#clock}.new`, this.#clock)
  }

  /** Makes flushes fail: before anything is written with `fails`, and after it with `lies`. */
  failFlushes(how: 'fails' | 'lies'): void {
    this.#isFailing = true
    writeFileSync(this.#switch, how === 'fails' ? '' : how)
  }

  mendFlushes(): void {
    this.#isFailing = false
    rmSync(this.#switch, { force: true })
  }

  /** Whether flushes fail now. This also affects a server that starts during the fault. */
  get isFailing(): boolean {
    return this.#isFailing
  }

  /** Number of flushes that have failed. */
  get failedFlushes(): number {
    return existsSync(this.#count) ? statSync(this.#count).size : 0
  }
}
