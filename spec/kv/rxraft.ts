import { run } from '../../cli/program.ts'
import { start, type Running } from './support.ts'
import { eventually } from '../../tools/rig/eventually.ts'

export interface Outcome {
  readonly code: number
  readonly out: string
  readonly err: string
}

export interface Around {
  readonly input?: string
  readonly isTerminal?: boolean
}

/** Runs the program in this process, and resolves with its exit code and output. */
export const rxraft = (...args: string[]): Promise<Outcome> => rxraftIn({}, args)

/** As `rxraft`, with an input, or in a terminal. */
export async function rxraftIn(around: Around, args: readonly string[]): Promise<Outcome> {
  const { input = '', isTerminal = false } = around
  let out = ''
  let err = ''
  const io = {
    out: (text: string | Uint8Array) => void (out += Buffer.from(text as string).toString()),
    err: (text: string) => void (err += text),
    isTerminal,
    input: (async function* () {
      yield await Promise.resolve(Buffer.from(input))
    })(),
  }
  const code = await run(args, io, 'cli.js')
  return { code, out, err }
}

type Cli = (args: readonly string[], around?: Around) => Promise<Outcome>

/** Starts a server, and returns it with a function that runs commands against it. */
export async function started(): Promise<{ running: Running; cli: Cli }> {
  const running = await start()
  await eventually(async () => (await running.ask('/readyz')).status === 200 || undefined)
  const cli: Cli = (args, around = {}) => rxraftIn(around, [...args, '--servers', running.url])
  return { running, cli }
}

export const jsonLines = <T = Record<string, unknown>>(text: string): T[] =>
  text
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as T)

/** All keys of a server, by `rxraft export`. */
export async function exported(server: string, ...args: string[]) {
  const { code, out, err } = await rxraft('export', '--servers', server, ...args)
  if (code !== 0) throw new Error(err)
  return jsonLines<{ key: string; version: number; value: string; ttl?: number }>(out)
}
