import { Agent } from 'node:http'
import { Agent as SecureAgent } from 'node:https'
import type { Command } from 'commander'
import { messageOf } from 'rxraft'
import type { Write } from '../../../cli/directory/files.ts'
import { readKeyLines, type KeyLine } from './jsonLines.ts'
import {
  HttpError,
  jsonIn,
  type HttpRequest,
} from '../../../extensions/admin/httpClient/httpRequest.ts'
import { requestWithRetry } from '../../../extensions/admin/httpClient/requestWithRetry.ts'
import { clientCommand, print, request, type ClientCommandOptions } from '../../../cli/cliClient.ts'
import type { Io } from '../../../cli/io.ts'
import { printableJson } from '../../../extensions/admin/printable.ts'
import { besides, formatKeys, progressPrinter, readFrom, writeTo } from '../../../cli/streams.ts'

interface ExportFlags extends ClientCommandOptions {
  readonly prefix?: string
  readonly stale?: true
}

interface ImportFlags extends ClientCommandOptions {
  readonly ifAbsent?: true
}

/** Puts of an import that are in flight at once. */
const WINDOW = 32

export function addExportCommands(program: Command, io: Io): void {
  clientCommand(program, 'export', 'write keys and values as JSON Lines')
    .argument('[file]', 'file to write, or - for standard output', '-')
    .option('--prefix <prefix>', 'only keys that begin with this')
    .option('--stale', 'accept the keys of any server, even without a leader')
    .action(async (path: string, flags: ExportFlags) => {
      const keys = await writeTo(path, io, (write) => exportKeys(flags, write, io))
      print(besides(path, io), flags, { keys }, () => `Exported ${formatKeys(keys)}`)
    })
  clientCommand(program, 'import', 'put keys and values from JSON Lines')
    .argument('[file]', 'file to read, or - for standard input', '-')
    .option('--if-absent', 'leave keys alone that exist')
    .action(async (path: string, flags: ImportFlags) => {
      const counts = await importKeys(await readFrom(path, io, readKeyLines), flags, io)
      const skipped = counts.skipped === 0 ? '' : `, and left ${formatKeys(counts.skipped)} alone`
      print(io, flags, counts, ({ keys }) => `Imported ${formatKeys(keys)}${skipped}`)
    })
}

interface Page {
  readonly items: readonly { readonly key: string; readonly ttl?: number }[]
  readonly more: boolean
}

async function exportKeys(flags: ExportFlags, write: Write, io: Io): Promise<number> {
  const { prefix = '', stale } = flags
  const progress = progressPrinter(io, formatKeys)
  for (let after = '', count = 0, { servers } = flags; ;) {
    const params = new URLSearchParams({
      prefix,
      after,
      limit: '1000',
      ...(stale && { consistency: 'stale' }),
    })
    const response = await request(
      { method: 'GET', path: `/kv?${params.toString()}` },
      { ...flags, servers },
    )
    const { items, more } = jsonIn<Page>(response)
    const live = items.filter(({ ttl }) => ttl !== 0)
    await write(live.map((item) => `${printableJson(JSON.stringify(item))}\n`).join(''))
    count += live.length
    if (!more) return count
    progress(count)
    after = items.at(-1)!.key
    servers = preferring(response.server, servers)
  }
}

/** A server that is down should cost one timeout, and not one for each request. */
const preferring = (server: string, servers: readonly string[]): readonly string[] => [
  ...new Set([server, ...servers]),
]

async function importKeys(lines: readonly KeyLine[], flags: ImportFlags, io: Io) {
  const agents = {
    http: new Agent({ keepAlive: true }),
    https: new SecureAgent({ keepAlive: true }),
  }
  const progress = progressPrinter(io, formatKeys)
  const counts = { keys: 0, skipped: 0 }
  const waiting = lines.values()
  let { servers } = flags
  let failure: string | undefined
  const putAll = async (): Promise<void> => {
    for (const line of waiting) {
      if (failure !== undefined) return
      try {
        const response = await requestWithRetry(
          { ...toPut(line, flags), agents },
          { ...flags, servers },
        )
        if (response.status === 200) progress(++counts.keys)
        else if (response.status === 412) counts.skipped++
        else throw new HttpError(response)
        servers = preferring(response.server, servers)
      } catch (error) {
        failure ??= `line ${line.line}, key "${line.key}": ${messageOf(error)}`
      }
    }
  }
  await Promise.all(Array.from({ length: WINDOW }, putAll))
  for (const agent of Object.values(agents)) agent.destroy()
  if (failure === undefined) return counts
  throw new Error(
    `${failure}. Imported ${counts.keys} of ${formatKeys(lines.length)}: you can run the import again`,
  )
}

/** Without an idempotency key: a large import would push those of all other clients out of the store. */
const toPut = ({ key, value, ttl }: KeyLine, { ifAbsent }: ImportFlags): HttpRequest => ({
  method: 'PUT',
  path: `/kv/${encodeURIComponent(key)}${ttl === undefined ? '' : `?ttl=${ttl}`}`,
  headers: ifAbsent ? { 'if-none-match': '*' } : {},
  body: value,
  isRepeatable: true,
})
