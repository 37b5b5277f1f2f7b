import type { Command } from 'commander'
import { commandsIn, msgpack, type Position } from 'rxraft'
import type { StoredBatch } from 'rxraft/storage/file'
import { listedMembers } from '../../extensions/admin/memberList.ts'
import { encodeValue, plain } from '../../extensions/admin/http/values.ts'
import type { Ttl } from '../../kv/store/types.ts'
import { integerOption } from '../cliClient.ts'
import type { Io } from '../io.ts'
import { parseWith } from '../optionParsers.ts'
import { parseTime, type TypedTime } from '../parseTime.ts'
import { isArchive } from '../targets.ts'
import { showTime } from '../zones.ts'
import { readsArchive, timelineAt, withArchivedOptions, type ArchivedFlags } from './archived.ts'
import { inArchive, inDirectory, type LoggedBatch, type Range } from './logSources.ts'
import { printableJson } from '../../extensions/admin/printable.ts'

type Content = { readonly type: string } & Readonly<Record<string, unknown>>
type Entry = Position & Content

/** Characters of a value that the text shows. */
const SHOWN = 80

interface Flags extends ArchivedFlags {
  readonly from?: number
  readonly since?: TypedTime
  readonly until?: TypedTime
  readonly part?: string
  readonly json?: true
}

export function addLogCommand(program: Command, io: Io): void {
  const logCommand = program
    .command('log <directory>')
    .description('print the log entries of a stopped server, or of an archive; changes nothing')
    .addOption(integerOption('--from <index>', 'begin at this entry'))
    .option(
      '--since <time>',
      'only entries from this time on, such as "yesterday 14:00"',
      parseWith(parseTime),
    )
    .option('--until <time>', 'only entries up to this time', parseWith(parseTime))
    .option('--part <name>', 'only the commands of this part of combine()')
  withArchivedOptions(logCommand)
    .option('--json', 'print JSON Lines, with whole values')
    .action(async (place: string, flags: Flags, command: Command) => {
      const { from = 1, since, until, json } = flags
      const range = { from, since: since?.time ?? -Infinity, until: until?.time ?? Infinity }
      if (range.since > range.until)
        command.error("error: option '--since' is later than '--until'")
      for (const [name, typed] of Object.entries({ since, until }))
        if (typed) io.err(`${name} ${showTime(typed.time, typed.zone)}\n`)
      const batches = readsArchive(place, command)
        ? inArchive(await timelineAt(place, flags, command), range, io)
        : inDirectory(place, range, io)
      let [hasTimes, isEmpty] = [false, true]
      for await (const logged of batches) {
        hasTimes ||= logged.timeOf(logged.batch.index) !== undefined
        const entries = wantedIn(logged, range, flags)
        if (entries.length === 0) continue
        isEmpty = false
        io.out(`${entries.map(json ? toJson : formatEntry).join('\n')}\n`)
        await io.drained?.()
      }
      if (isEmpty && (since ?? until) && !hasTimes && !isArchive(place))
        throw new Error(
          `${place} has no times: only SQLite and machines with \`clock: true\` store them, and each archive`,
        )
      if (isEmpty && (since ?? until ?? flags.part)) io.err('no entry matches\n')
    })
}

function wantedIn(logged: LoggedBatch, { from, since, until }: Range, flags: Flags): Entry[] {
  const isInTime = (time: number | undefined): boolean =>
    time === undefined ? (flags.since ?? flags.until) === undefined : since <= time && time <= until
  return entriesOf(logged.batch, flags.part).flatMap((entry) => {
    const { index } = entry
    const time = logged.timeOf(index)
    if ((index < from && !('count' in entry)) || !isInTime(time)) return []
    const skipped = Math.max(0, from - index)
    return {
      ...entry,
      ...(skipped > 0 && { index: from, count: Number(entry['count']) - skipped }),
      ...(time !== undefined && {
        [logged.isLate?.(index) ? 'before' : 'time']: new Date(time).toISOString(),
      }),
      ...(logged.hasFailed(index) && { failed: true }),
    }
  })
}

function entriesOf(batch: StoredBatch, part: string | undefined): Entry[] {
  const { index, term, kind, count, members } = batch
  if (part !== undefined) {
    return commandsIn(batch, msgpack())
      .filter(({ command }) => Array.isArray(command) && command[0] === part)
      .map((it) => ({ index: it.index, term, ...contentOf(it.command) }))
  }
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
