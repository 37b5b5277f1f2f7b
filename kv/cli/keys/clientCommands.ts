import { randomUUID } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { Option, type Command } from 'commander'
import {
  request,
  clientCommand,
  print,
  integerOption,
  type ClientCommandOptions,
} from '../../../cli/cliClient.ts'
import {
  HttpError,
  jsonIn,
  type HttpResponse,
} from '../../../extensions/admin/httpClient/httpRequest.ts'
import { EXIT_FAILED, type Io } from '../../../cli/io.ts'
import { printable, printableJson, shellWord } from '../../../extensions/admin/printable.ts'
import { leaderAmong, clusterStatus } from '../../../extensions/admin/httpClient/clusterStatus.ts'
import { hashOfValue } from '../../http/valueCondition.ts'
import { followEvents } from './sseClient.ts'
import { encodeValue, type Encoded } from '../../../extensions/admin/http/values.ts'

type Exit = (status: number) => void

export function addClientCommands(program: Command, io: Io, exit: Exit): void {
  addPut(program, io)
  addGet(program, io)
  addDelete(program, io)
  addList(program, io)
  addWatch(program, io)
  addLeader(program, io, exit)
}

const pathOf = (key: string): string => `/kv/${encodeURIComponent(key)}`

function ifMatch({ ifVersion, ifValue }: WriteFlags): Record<string, string> {
  if (ifValue !== undefined) return { 'if-match': `"sha256:${hashOfValue(Buffer.from(ifValue))}"` }
  return ifVersion === undefined ? {} : { 'if-match': `"${ifVersion}"` }
}

const ifValueOption = (verb: string): Option =>
  new Option('--if-value <text>', `${verb} only if the key has this value`).conflicts([
    'ifVersion',
    'ifAbsent',
  ])

/** This program sends no bad condition, so a server that refuses one is older. */
function explainRefusal(error: unknown): never {
  if (!(error instanceof HttpError) || error.code !== 'bad-condition') throw error
  throw new Error(
    "this server or its leader is too old for '--if-value': upgrade it, or use '--if-version'",
  )
}

/** With a key, servers apply the write once, even if the program has to send it again. */
const newIdempotencyKey = (): Record<string, string> => ({ 'idempotency-key': randomUUID() })

interface WriteFlags extends ClientCommandOptions {
  readonly ifVersion?: number
  readonly ifValue?: string
  readonly ifAbsent?: true
}

interface PutFlags extends WriteFlags {
  readonly ttl?: number
}

interface WriteResponse {
  readonly index: number
  readonly term: number
  readonly ttl?: number
}

/** Seconds until the key expires. Empty if it never does. */
const ttlOf = ({ headers: { ttl } }: Pick<HttpResponse, 'headers'>) =>
  ttl === undefined ? {} : { ttl: Number(ttl) }

function addPut(program: Command, io: Io): void {
  clientCommand(program, 'put <key> <value>', 'write a value; with -, read it from standard input')
    .addOption(
      integerOption('--if-version <n>', 'write only if the key has this version').conflicts(
        'ifAbsent',
      ),
    )
    .addOption(ifValueOption('write'))
    .option('--if-absent', 'write only if the key does not exist')
    .addOption(integerOption('--ttl <seconds>', 'delete the key after this many seconds'))
    .action(async (key: string, text: string, flags: PutFlags) => {
      const body = text === '-' ? await buffer(io.input) : Buffer.from(text)
      const absent = flags.ifAbsent === undefined ? {} : { 'if-none-match': '*' }
      const headers = { ...newIdempotencyKey(), ...ifMatch(flags), ...absent }
      const params = flags.ttl === undefined ? {} : { ttl: String(flags.ttl) }
      const path = withParams(pathOf(key), params)
      const response = await request({ method: 'PUT', path, headers, body }, flags).catch(
        explainRefusal,
      )
      const written = { ...jsonIn<WriteResponse>(response), ...ttlOf(response) }
      print(io, flags, written, ({ index, ttl }) => {
        // The remaining time differs if the write was sent again or had to wait.
        const left = ttl === flags.ttl ? '' : `, and expires in ${ttl} s`
        return `${printable(key)} has version ${index}${left}`
      })
    })
}

function addDelete(program: Command, io: Io): void {
  clientCommand(program, 'delete <key>', 'delete a key')
    .addOption(integerOption('--if-version <n>', 'delete only if the key has this version'))
    .addOption(ifValueOption('delete'))
    .action(async (key: string, flags: WriteFlags) => {
      const headers = { ...newIdempotencyKey(), ...ifMatch(flags) }
      const response = await request({ method: 'DELETE', path: pathOf(key), headers }, flags).catch(
        explainRefusal,
      )
      print(
        io,
        flags,
        jsonIn<WriteResponse>(response),
        ({ index }) => `${printable(key)} is deleted at ${index}`,
      )
    })
}

interface ReadFlags extends ClientCommandOptions {
  readonly stale?: true
  readonly within?: number
  readonly atLeast?: number
}

const consistency = ({ stale, within, atLeast }: ReadFlags): Record<string, string> => ({
  ...(stale !== undefined && { consistency: 'stale' }),
  ...(within !== undefined && { within: String(within) }),
  ...(atLeast !== undefined && { 'at-least': String(atLeast) }),
})

/** A command that reads, with the options for consistency. */
const readCommand = (program: Command, usage: string, description: string): Command =>
  clientCommand(program, usage, description)
    .addOption(new Option('--stale', 'read what the server has, even if it is outdated'))
    .addOption(integerOption('--within <ms>', 'accept data up to this old').conflicts('stale'))
    .addOption(
      integerOption('--at-least <index>', 'include at least the write with this index').conflicts([
        'stale',
        'within',
      ]),
    )

const withParams = (path: string, params: Record<string, string>): string => {
  const search = new URLSearchParams(params).toString()
  return search === '' ? path : `${path}?${search}`
}

/** Writes only the bytes of the value, so that files stay intact. Escapes them for a terminal. */
function addGet(program: Command, io: Io): void {
  readCommand(program, 'get <key>', 'read a value').action(
    async (key: string, flags: ReadFlags) => {
      const path = withParams(pathOf(key), consistency(flags))
      const { body, headers } = await request({ method: 'GET', path }, flags)
      if (flags.json === undefined) return io.out(io.isTerminal ? lineOf(body) : body)
      const version = Number(headers.etag?.replaceAll('"', ''))
      const item = { key, version, ...encodeValue(body), ...ttlOf({ headers }) }
      print(io, flags, item, () => '')
    },
  )
}

function lineOf(value: Uint8Array): string {
  const text = formatValue(encodeValue(value), '\n\t')
  return text.endsWith('\n') ? text : `${text}\n`
}

interface ListFlags extends ReadFlags {
  readonly prefix: string
  readonly after: string
  readonly limit: number
}

interface ListResponse {
  readonly items: readonly ({ readonly key: string; readonly version: number } & Encoded)[]
  readonly more: boolean
}

function addList(program: Command, io: Io): void {
  readCommand(program, 'list', 'list keys with their versions and values')
    .option('--prefix <prefix>', 'only keys with this prefix', '')
    .option('--after <key>', 'only keys after this one', '')
    .addOption(integerOption('--limit <n>', 'maximum number of keys, up to 1000').default(100))
    .action(async (flags: ListFlags) => {
      const { prefix, after, limit } = flags
      const params = { prefix, after, limit: String(limit), ...consistency(flags) }
      const response = await request({ method: 'GET', path: withParams('/kv', params) }, flags)
      const listed = jsonIn<ListResponse>(response)
      // Programs can tell tabs in the last column from the tabs between columns.
      const tab = io.isTerminal ? '' : '\t'
      print(io, flags, listed, ({ items }) =>
        items
          .map((item) => `${printable(item.key)}\t${item.version}\t${formatValue(item, tab)}`)
          .join('\n'),
      )
      const last = listed.items.at(-1)?.key ?? ''
      if (listed.more) io.err(`there are more keys: list --after ${shellWord(last)}\n`)
    })
}

/** Formats a value as one line. Characters in `allowed` are not escaped. */
const formatValue = ({ value, encoding }: Encoded, allowed = ''): string =>
  encoding === 'utf8' ? printable(value, allowed) : `base64:${value}`

interface WatchFlags extends ClientCommandOptions {
  readonly prefix: string
  readonly from?: number
}

type ChangeEvent =
  | ({ readonly type: 'put'; readonly key: string; readonly version: number } & Encoded)
  | { readonly type: 'delete'; readonly key: string; readonly version: number }

function addWatch(program: Command, io: Io): void {
  clientCommand(program, 'watch', 'print changes as they happen, until interrupted')
    .option('--prefix <prefix>', 'only keys with this prefix', '')
    .addOption(integerOption('--from <index>', 'start with the change at this index; default: now'))
    .action(async ({ prefix, from, servers, credentials, json }: WatchFlags) => {
      const path = withParams('/watch', {
        prefix,
        ...(from === undefined ? {} : { from: String(from) }),
      })
      for await (const data of followEvents(path, { servers, credentials })) {
        io.out(`${json ? printableJson(data) : formatChange(JSON.parse(data) as ChangeEvent)}\n`)
      }
    })
}

const formatChange = (change: ChangeEvent): string =>
  change.type === 'put'
    ? `${change.version} put ${printable(change.key)} = ${formatValue(change)}`
    : `${change.version} delete ${printable(change.key)}`

function addLeader(program: Command, io: Io, exit: Exit): void {
  clientCommand(
    program,
    'leader',
    'print the leader and its address; exit with 1 if none is known',
  ).action(async (flags: ClientCommandOptions) => {
    const leader = leaderAmong(await clusterStatus(flags.servers, flags.credentials))
    if (leader !== undefined) {
      return print(
        io,
        flags,
        leader,
        ({ id, term, http }) => `${id} leads in term ${term}: ${http}`,
      )
    }
    io.err('rxraft: no server knows a leader: run `rxraft status` to see why\n')
    exit(EXIT_FAILED)
  })
}
