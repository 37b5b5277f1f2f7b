import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from 'commander'
import { inspect, type Inspection } from 'rxraft/storage/file'
import { EXIT_FAILED, type Io } from '../io.ts'
import { describeShortfall } from './shortfall.ts'

export function addInspectCommand(program: Command, io: Io, exit: (status: number) => void): void {
  program
    .command('inspect <directory>')
    .description('print what the directory of a stopped server contains; changes nothing')
    .option('--json', 'print JSON')
    .action(async (directory: string, { json }: { readonly json?: true }) => {
      const inspection = await inspect(directory)
      const text = json ? JSON.stringify(inspection) : lines(inspection).join('\n')
      io.out(`${text}\n`)
      if (inspection.logId === undefined) exit(EXIT_FAILED)
    })
}

/** Formats the inspection as text, one fact a line. */
function lines(inspection: Inspection): string[] {
  const { directory, logId, cluster, isHeld, term, vote, terms, torn, shortfall } = inspection
  if (logId === undefined) return [`${directory} holds no log${elsewhere(directory)}`]
  const facts = [
    `${directory}  log ${logId}${isHeld ? ', in use: data that is being written may look torn' : ''}`,
    `cluster   ${cluster ?? 'unknown'}`,
    `ballot    term ${term}, ${vote === undefined ? 'no vote' : `vote for ${vote}`}`,
    ...identityLines(inspection),
    `entries   ${entriesLine(inspection)}`,
    ...terms.map((it) => `          term ${it.term} from ${it.index}`),
    `snapshot  ${snapshotLine(inspection)}`,
    ...segmentLines(inspection),
    ...(shortfall ? [`end       the log ${describeShortfall(shortfall)}`] : []),
  ]
  if (torn === undefined) return facts
  const { file, offset, reason } = torn
  return [...facts, `torn      ${file} at offset ${offset}: ${reason}; the next start cuts it off`]
}

/** Suggests subdirectories that hold a log: users often name the directory above. */
function elsewhere(directory: string): string {
  const inner = readdirSync(directory, { withFileTypes: true }).filter((it) => it.isDirectory())
  const paths = inner.map(({ name }) => join(directory, name))
  const logs = paths.filter((path) => readdirSync(path).some((name) => /^\d+\.log$/.test(name)))
  return logs.length === 0 ? '' : `: ${logs.join(', ')} may hold one`
}

function identityLines({ identity }: Inspection): string[] {
  if (identity === undefined) return []
  const { server, id, isConfirmed } = identity
  const state = id === undefined ? 'none yet' : `${id}${isConfirmed ? '' : ', not confirmed'}`
  return [`server    ${server}`, `identity  ${state}`]
}

function entriesLine({ entries, skipped }: Inspection): string {
  if (entries === undefined) return 'none'
  const gap = skipped && `; ${skipped.first} to ${skipped.last} were skipped by a recovery`
  return `${entries.first} to ${entries.last}${gap ?? ''}`
}

function snapshotLine({ snapshot }: Inspection): string {
  if (snapshot === undefined) return 'none'
  const { index, term, members, size, file } = snapshot
  return `through ${index} in term ${term}, of ${members.voters.join(', ')}, ${size} bytes: ${file}`
}

const segmentLines = ({ segments }: Inspection): string[] =>
  segments.map(({ file, records, size, used }) => {
    return `segment   ${file}: ${records} records, ${used} of ${size} bytes`
  })
