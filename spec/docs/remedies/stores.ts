import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { Command } from 'commander'
import type { Subscription } from 'rxjs'
import type { Waiting } from 'rxraft/replica'
import { waitForDirectory } from 'rxraft/storage/file'
import { expect, onTestFinished } from 'vitest'
import { freePorts } from '../../../tools/rig/ports.ts'
import { reportError } from '../../../cli/reportError.ts'
import { addConfiguration } from '../../../kv/cli/serve/configuration.ts'
import { serve, type ServerLine } from '../../../kv/serve.ts'
import type { ServeOptions } from '../../../kv/serveOptions.ts'
import { rxraft } from '../../kv/rxraft.ts'
import { ask, type AskOptions, type Reply } from '../../kv/support.ts'
import { newDirectory } from '../../extensions/replica/support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { headlines } from './manual.ts'
import { got, gotNotice } from './remedy.ts'

const IDS = 'abcde'

interface Run {
  readonly lines: ServerLine[]
  readonly data: string
  subscription?: Subscription
  end?: { readonly code: number; readonly text: string }
}

/** Runs a command of `rxraft`, and returns what it prints. It must end with this exit code. */
export async function typed(line: string, exitCode = 0): Promise<string> {
  const { code, out, err } = await rxraft(...line.split(' '))
  expect(code, `rxraft ${line}: ${err}${out}`).toBe(exitCode)
  return err + out
}

/** Waits until `rxraft status` has this headline, and these words below it. */
export async function headline(options: string, wanted: string, words = ''): Promise<string> {
  expect(headlines).toContain(wanted)
  const pattern = new RegExp(`^${wanted.replace('…', '.+')}`)
  let last = ''
  const holds = async () => {
    last = (await rxraft('status', '--check', ...options.split(' '))).out
    return pattern.test(last) && last.includes(words)
  }
  await eventually(holds, wanted, { instead: () => last })
  return got(`headline ${wanted}`, last)
}

/** Waits until a request fails with this code. */
export async function refusal(
  code: string,
  request: () => Promise<Reply>,
  status?: number,
): Promise<Reply> {
  let last: Reply | undefined
  const isRefused = async () => {
    last = await request().catch(() => last)
    return last?.json['error'] === code && last.status === (status ?? last.status)
  }
  await eventually(isRefused, code, { instead: () => last?.text })
  got(`http ${code}`, String(last!.json['message']))
  return last!
}

/** Waits until a request succeeds. */
export async function success(request: () => Promise<Reply>): Promise<Reply> {
  let last: Reply | undefined
  const isDone = async () => (last = await request().catch(() => last))?.status === 200
  await eventually(isDone, 'status 200', { instead: () => last?.text })
  return last!
}

/** Servers of `rxraft serve` in this process, with real flags, directories and ports. */
export class Stores {
  readonly root = newDirectory()
  /** Gets each line of each server. */
  onLine: (line: ServerLine) => void = () => {}
  /** The `serve` of an earlier release, for the next starts of a server. */
  readonly releases = new Map<string, typeof serve>()
  readonly #runs = new Map<string, Run>()
  readonly #flags = new Map<string, string>()

  private constructor(private readonly ports: readonly number[]) {
    onTestFinished(() => this.stop(IDS))
  }

  static open = async (): Promise<Stores> => new Stores(await freePorts(2 * IDS.length))

  /** Starts a cluster of fixed members, and writes the key `x`. */
  static async of(ids: string, flags = ''): Promise<Stores> {
    const stores = await Stores.open()
    await stores.start(ids, `${stores.members(ids)} ${flags}`)
    await stores.write(ids[0]!)
    await stores.haveKey(ids)
    return stores
  }

  data = (id: string): string => join(this.root, id)
  peer = (id: string): string => `127.0.0.1:${this.ports[2 * IDS.indexOf(id)]}`
  http = (id: string): string => `127.0.0.1:${this.ports[2 * IDS.indexOf(id) + 1]}`
  url = (id: string): string => `http://${this.http(id)}`
  address = (id: string): string => `${this.peer(id)},${this.url(id)}`

  members = (ids: string): string =>
    [...ids].map((id) => `--member ${id}=${this.address(id)}`).join(' ')
  servers = (ids: string): string => `--servers ${[...ids].map(this.url).join()}`
  discover = (ids: string): string =>
    `--discover ${[...ids].map(this.peer).join()} --bootstrap 2999-01-01`

  /** The arguments of `rxraft serve`. A later flag wins over an earlier one. */
  arguments(id: string, flags: string): string[] {
    const own = `--id ${id} --data ${this.data(id)} --listen ${this.peer(id)} --http ${this.http(id)}`
    return `${own} --segment 65536 ${flags}`.trim().split(/ +/)
  }

  /** Starts servers anew, by default with their last flags. */
  async start(ids: string, flags?: string, more?: Partial<ServeOptions>): Promise<void> {
    await this.stop(ids)
    for (const id of ids) {
      this.#flags.set(id, flags ?? this.#flags.get(id)!)
      const command = new Command().exitOverride()
      const read = addConfiguration(command)
      command.parse(this.arguments(id, this.#flags.get(id)!), { from: 'user' })
      const { options } = await read()
      const run: Run = { lines: [], data: options.data }
      this.#runs.set(id, run)
      run.subscription = (this.releases.get(id) ?? serve)({ ...options, ...more }).subscribe({
        next: (line) => {
          run.lines.push(line)
          this.onLine(line)
        },
        error: (error: unknown) => {
          let text = ''
          const err = (more: string): void => void (text += more)
          const io = { err, out: () => undefined, isTerminal: false, input: Readable.from([]) }
          run.end = { code: reportError(error, io), text }
        },
      })
    }
  }

  /** Ends servers as a kill would. */
  async stop(ids: string): Promise<void> {
    const runs = [...ids].flatMap((id) => this.#runs.get(id) ?? [])
    for (const id of ids) this.#runs.delete(id)
    for (const { subscription } of runs) subscription?.unsubscribe()
    for (const { data, end } of runs)
      if (!end?.text.includes('directory-locked')) await waitForDirectory(data)
  }

  async empty(ids: string): Promise<void> {
    await this.stop(ids)
    for (const id of ids) rmSync(this.data(id), { recursive: true, force: true })
  }

  hasCompleted = (id: string): boolean => this.#runs.get(id)!.subscription!.closed

  hasEnded = (id: string): boolean => this.#runs.get(id)!.end !== undefined

  /** Waits until the server ends, and returns what it prints. */
  async ends(id: string, exitCode: number, errorCode?: string): Promise<string> {
    const { code, text } = await this.#until(id, ({ end }) => end)
    expect(code, text).toBe(exitCode)
    if (errorCode === undefined) return text
    expect(text).toContain(`rxraft: ${errorCode}: `)
    return got(`error ${errorCode}`, text)
  }

  lines = (id: string, code: string): ServerLine[] =>
    this.#runs.get(id)!.lines.filter((line) => line.code === code)

  logs = async (id: string, code: string): Promise<string> =>
    gotNotice(await this.#until(id, () => this.lines(id, code).at(-1)))

  /** Waits until a replica's status has this code, and these words in its remedy. */
  async waits(id: string, code: string, words: string): Promise<void> {
    let waiting: Waiting | undefined
    const holds = async () => {
      waiting = (await success(this.request(id, '/status'))).json['waiting'] as Waiting | undefined
      return waiting?.code === code && waiting.remedy.includes(words)
    }
    await eventually(holds, code, { instead: () => waiting })
    got(`waiting ${code}`, waiting!.remedy)
  }

  #until<T>(id: string, find: (run: Run) => T | undefined): Promise<T> {
    const run = this.#runs.get(id)!
    const instead = () => [run.lines.slice(-6).map(({ message }) => message), run.end]
    return eventually(() => find(run), String(find), { instead })
  }

  /** Returns a function that sends the request. */
  request = (id: string, path: string, options?: AskOptions) => () =>
    ask(this.url(id), path, options)

  put = (id: string, path = '/kv/x', headers = {}, body: string | Uint8Array = 'kept') =>
    this.request(id, path, { method: 'PUT', headers, body })

  write = (id: string, key = 'x'): Promise<Reply> => success(this.put(id, `/kv/${key}`))

  /** Asserts that these servers take a write, and have the key `x`. */
  async haveKey(ids: string): Promise<void> {
    for (const id of ids) {
      await this.write(id, 'probe')
      await success(this.request(id, '/readyz'))
      expect((await success(this.request(id, '/kv/x'))).text).toBe('kept')
    }
  }

  /** Starts empty servers with `--join`, and waits until they vote. */
  async join(ids: string, contact: string, flags = ''): Promise<void> {
    for (const id of ids) {
      await this.start(id, `--join ${this.url(contact)} ${flags}`)
      await this.logs(id, 'joined')
    }
  }
}
