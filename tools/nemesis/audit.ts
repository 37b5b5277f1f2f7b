import type { Write } from './operations.ts'

/** A change of a key, as a server reports it to watchers. */
export interface Commit {
  readonly index: number
  readonly key: string
  readonly value: string
}

/** Indexes of the log, both included. */
export interface Range {
  readonly from: number
  through: number
}

/** The changes that a server reported: all of those in these ranges, in order. */
export interface ReportedEvents {
  readonly id: string
  readonly ranges: readonly Range[]
  readonly commits: readonly Commit[]
}

/**
 * Compares the reports of all servers with each other and with the acknowledgements that clients received.
 * Returns a sentence for each contradiction.
 */
export function audit(reports: readonly ReportedEvents[], writes: readonly Write[]): string[] {
  const reported = mergeReports(reports)
  const all = [...reported.commits.values()].sort((a, b) => a.index - b.index)
  return [
    ...reported.problems,
    ...reports.flatMap((report) => missingEvents(report, all)),
    ...lostWrites(reports, reported.commits, writes),
    ...repeatedWrites(all),
    ...phantomWrites(all, writes),
    ...lostUpdates(all, reports),
  ]
}

/** Merges the reports. Every server must report the same change at an index. */
function mergeReports(reports: readonly ReportedEvents[]) {
  const commits = new Map<number, Commit>()
  const by = new Map<number, string>()
  const problems: string[] = []
  for (const { id, commits: its } of reports) {
    for (const commit of its) {
      const other = commits.get(commit.index)
      if (other === undefined) {
        commits.set(commit.index, commit)
        by.set(commit.index, id)
      } else if (describe(other) !== describe(commit)) {
        const first = `${by.get(commit.index)} applied ${describe(other)}`
        problems.push(`${first} where ${id} applied ${describe(commit)}`)
      }
    }
  }
  return { commits, problems }
}

const describe = (commit: Commit | undefined): string =>
  commit === undefined ? 'nothing' : `${commit.key} = ${commit.value} at ${commit.index}`

/** A server must report every change in its ranges that another one reports. */
function missingEvents({ id, ranges, commits }: ReportedEvents, all: readonly Commit[]): string[] {
  const reported = new Set(commits.map(({ index }) => index))
  return all
    .filter(({ index }) => !reported.has(index) && isIn(ranges, index))
    .map((commit) => `${id} applied nothing where another applied ${describe(commit)}`)
}

const isIn = (ranges: readonly Range[], index: number): boolean =>
  ranges.some(({ from, through }) => from <= index && index <= through)

/** Every acknowledged write must be at the index of its acknowledgement. */
function lostWrites(
  reports: readonly ReportedEvents[],
  commits: ReadonlyMap<number, Commit>,
  writes: readonly Write[],
): string[] {
  return writes.flatMap(({ key, value, outcome }) => {
    if (typeof outcome !== 'number') return []
    const found = commits.get(outcome)
    if (found?.key === key && found.value === value) return []
    if (found === undefined && !reports.some(({ ranges }) => isIn(ranges, outcome))) return []
    return [`the acknowledged ${key} = ${value} at ${outcome} is lost: ${describe(found)}`]
  })
}

/** Only one request writes a value, so no value may appear twice. */
function repeatedWrites(all: readonly Commit[]): string[] {
  const seen = new Map<string, number>()
  return all.flatMap(({ index, key, value }) => {
    const word = `${key} = ${value}`
    const before = seen.get(word)
    seen.set(word, index)
    return before === undefined ? [] : [`${word} was applied twice: at ${before} and ${index}`]
  })
}

/** Every change must come from a client's write that has not failed. */
function phantomWrites(all: readonly Commit[], writes: readonly Write[]): string[] {
  const possible = new Set(
    writes.filter(({ outcome }) => outcome !== 'none').map(({ key, value }) => `${key} = ${value}`),
  )
  return all
    .filter(({ key, value }) => !possible.has(`${key} = ${value}`))
    .map((commit) => `${describe(commit)} was applied, which nobody wrote or which was refused`)
}

/** Clients only increment counters, by conditional writes. So each change must add one. */
function lostUpdates(all: readonly Commit[], reports: readonly ReportedEvents[]): string[] {
  const ranges = reports.flatMap(({ ranges }) => ranges)
  const counts = new Map<string, Commit>()
  return all.flatMap((commit) => {
    const { index, key, value } = commit
    if (!key.includes('count')) return []
    const before = counts.get(key)
    counts.set(key, commit)
    const from = Number(before?.value ?? 0)
    if (Number(value) === from + 1 || !isReported(ranges, before?.index ?? 1, index)) return []
    return [`${key} was counted from ${from} to ${value} at ${index}`]
  })
}

/** Whether the reports cover every index between the two. */
function isReported(ranges: readonly Range[], from: number, through: number): boolean {
  for (let at = from; at < through;) {
    const next = Math.max(
      0,
      ...ranges.filter((range) => range.from <= at + 1).map((range) => range.through),
    )
    if (next <= at) return false
    at = next
  }
  return true
}

/** Returns the share of acknowledged writes that no report covers, 0 to 1. */
export function unreportedShare(
  reports: readonly ReportedEvents[],
  writes: readonly Write[],
): number {
  const indexes = writes.flatMap(({ outcome }) => (typeof outcome === 'number' ? [outcome] : []))
  const missed = indexes.filter((index) => !reports.some(({ ranges }) => isIn(ranges, index)))
  return indexes.length === 0 ? 0 : missed.length / indexes.length
}
