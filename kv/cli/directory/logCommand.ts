import type { Command } from 'commander'
import { commandsIn, msgpack, type Position } from 'rxraft'
import { readEntries, type StoredBatch } from 'rxraft/storage/file'
import { listedMembers } from '../../../extensions/admin/memberList.ts'
import { encodeValue, plain } from '../../../extensions/admin/http/values.ts'
import type { Ttl } from '../../store/types.ts'
import { integerOption } from '../cliClient.ts'
import type { Io } from '../io.ts'
import { printableJson } from '../../../extensions/admin/printable.ts'

type Content = { readonly type: string } & Readonly<Record<string, unknown>>
type Entry = Position & Content

/** Characters of a value that the text shows. */
const SHOWN = 80

export function addLogCommand(program: Command, io: Io): void {
  program
    .command('log <directory>')
    .description('print the log entries of a stopped server; changes nothing')
    .addOption(integerOption('--from <index>', 'begin at this entry'))
    .option('--json', 'print JSON Lines, with whole values')
    .action(async (directory: string, { from = 1, json }: { from?: number; json?: true }) => {
      const batches = await readEntries(directory, from)
      const first = batches[0]?.index
      if (first === undefined) io.err(`the log has no entries from ${from} on\n`)
      else if (first > from)
        io.err(`the log begins at entry ${first}: a snapshot covers earlier ones\n`)
      for (const batch of batches) {
        io.out(
          `${entriesOf(batch)
            .map(json ? toJson : formatEntry)
            .join('\n')}\n`,
        )
        await io.drained?.()
      }
    })
}

function entriesOf(batch: StoredBatch): Entry[] {
  const { index, term, kind, count, members } = batch
  switch (kind) {
    case 'command':
    case 'request': {
      const commands = new Map(
        commandsIn(batch, msgpack()).map((it) => [it.index, contentOf(it.command)]),
      )
      return Array.from({ length: count }, (_, i) => ({
        index: index + i,
        term,
        ...(commands.get(index + i) ?? { type: 'session' }),
      }))
    }
    case 'members':
      return [{ index, term, type: kind, members: members && listedMembers(members) }]
    case 'noop':
      return [{ index, term, type: kind }]
    case 'skip':
    case 'withheld':
      return [{ index, term, type: kind, count }]
  }
}

/** Names the parts of the store's writes. Other commands stay as they are, so the log of any application can be read. */
function contentOf(command: unknown): Content {
  const parts: readonly unknown[] = Array.isArray(command) ? command : []
  const [type, key, third, fourth, timeToLive] = parts
  if (type === 'put' && third instanceof Uint8Array) {
    const ttl = timeToLive ? (timeToLive as Ttl).ttl / 1000 : undefined
    return { type, key, ...encodeValue(third), if: fourth ?? undefined, ttl }
  }
  if (type === 'delete' && parts.length === 3) return { type, key, if: third ?? undefined }
  if (type === 'once' && parts.length === 4) return { ...contentOf(fourth), idempotencyKey: key }
  if (type === 'time' && parts.length === 2) return { type, now: key }
  return { type: 'command', command }
}

function formatEntry({ index, term, type, ...fields }: Entry): string {
  const shown = Object.entries(fields)
    .filter(([name, value]) => value !== undefined && !(name === 'encoding' && value === 'utf8'))
    .map(([name, value]) =>
      name === 'value' && typeof value === 'string' && value.length > SHOWN
        ? `${name}=${toJson(value.slice(0, SHOWN))}…`
        : `${name}=${toJson(value)}`,
    )
  return [index, `term ${term}`, type, ...shown].join('  ')
}

const toJson = (value: unknown): string => printableJson(JSON.stringify(plain(value)))
