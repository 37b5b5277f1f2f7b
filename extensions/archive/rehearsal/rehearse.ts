// Does to a copy of the data what a deploy would do: a start with the new code, its upgrades, and the newest rules.
import { setTimeout as sleep } from 'node:timers/promises'
import { InvalidBackup, messageOf, MachineFailed, StorageError, type Index } from 'rxraft'
import { LATEST_LEVEL } from '../../../lib/protocol/additions/levels/levels.ts'
import { pack } from '../../../lib/protocol/batch.ts'
import { stampEntry } from '../../../lib/protocol/entries/stamps.ts'
import { encodeUpgrade } from '../../../lib/protocol/entries/upgrades.ts'
import { rulesOf, typeOf, type CommandRules } from '../../../lib/support/commandRules.ts'
import type { Applied as Commit } from '../../../lib/types/node.ts'
import { upgradeFailureIn } from '../../../node/machines/common/deduplication.ts'
import { frozen } from '../../../node/machines/reducer/freezer.ts'
import { compare } from '../replay/compare.ts'
import type { Past, PastSettings } from '../replay/past.ts'
import { PointUnreachable } from '../replay/pointUnreachable.ts'
import type { Applied, History, Run } from './history.ts'

/** The commands of one type that have succeeded in the cluster, and fail here. */
export interface Failures {
  /** Empty for commands without a type, and for upgrades. */
  readonly type: string
  count: number
  /** The first of them, and its error. */
  readonly index: Index
  readonly error: string
}

/** `rxraft verify --json` prints these fields. */
export interface Rehearsal {
  readonly isSafe: boolean
  /** What stands against the deploy. */
  readonly problems: readonly string[]
  /** The commands that have run again. */
  readonly commands: number
  /** The version in force, and that of the code, if its upgrades have run. */
  readonly upgrade?: { readonly from: number; readonly to: number }
  /** The commands that fail once the cluster has the highest level. */
  readonly failAtLevel: readonly Failures[]
  /** The data that no digest confirms, and the types of the commands that the log lacks. */
  readonly unverified: readonly string[]
  readonly notReplayed: readonly string[]
}

interface Findings {
  readonly problems: string[]
  readonly seen: Map<string, number>
  readonly unverified: Set<string>
  upgrade?: Rehearsal['upgrade']
  /** A command has run under older rules. */
  hasOldRules: boolean
}

/** Rejects if the data cannot be read. What the code does to it is a finding. */
export async function rehearse(history: History, given: PastSettings): Promise<Rehearsal> {
  const found: Findings = {
    problems: [],
    seen: new Map(),
    unverified: new Set(),
    hasOldRules: false,
  }
  const { problems, seen } = found
  // Other notices are about the copy, or about the past.
  const report = (code: string, message: string) =>
    void (code === 'restore-differs' && problems.push(message))
  const settings = withTrials({ ...given, notices: { ...given.notices, report } })
  let failAtLevel: readonly Failures[] = []
  try {
    await running(history(settings), async (run) => {
      if (await replay(run, found)) await upgrade(run.past, given.machine, found)
    })
    if (found.hasOldRules && problems.length === 0)
      failAtLevel = await running(history(withTrials(given)), replayAtLevel)
  } catch (error) {
    if (isOfData(error)) throw error
    problems.push(error instanceof PointUnreachable ? error.problem : messageOf(error))
  }
  return {
    isSafe: problems.length + failAtLevel.length === 0,
    problems,
    commands: [...seen.values()].reduce((sum, count) => sum + count, 0),
    ...(found.upgrade && { upgrade: found.upgrade }),
    failAtLevel,
    unverified: [...found.unverified],
    notReplayed: typesOf(rulesOf(given.machine)).filter((type) => !seen.has(type)),
  }
}

/** A trial is slow for a large plain state, so only the first commands of each type get one. */
const TRIALS = 1_000

/** A server cannot see that sloppy code writes to its frozen state, and would lose that write. */
function withTrials(settings: PastSettings): PastSettings {
  const counts = new Map<string, number>()
  const triesFirst = (command: unknown): boolean => {
    const type = nameOf(command)
    return counts.set(type, (counts.get(type) ?? 0) + 1).get(type)! <= TRIALS
  }
  return { ...settings, triesFirst }
}

function isOfData(error: unknown): boolean {
  if (error instanceof PointUnreachable) return error.reason !== 'changed-code'
  const cause = error instanceof MachineFailed ? error.cause : error
  return cause instanceof InvalidBackup || cause instanceof StorageError || 'errno' in Object(cause)
}

async function running<T>(opening: Promise<Run>, use: (run: Run) => Promise<T>): Promise<T> {
  const run = await opening
  return use(run).finally(() => run.past.close())
}

/** Returns whether the code has given the cluster's state. */
async function replay({ past, log }: Run, found: Findings): Promise<boolean> {
  const { seen, problems, unverified } = found
  const failures = new Map<string, Failures>()
  let [confirmed, lastCommand] = [past.index, 0]
  for await (const applied of log) {
    for (const { command, index } of commitsIn(applied)) {
      const type = nameOf(command)
      seen.set(type, (seen.get(type) ?? 0) + 1)
      found.hasOldRules ||= past.facts().seal < LATEST_LEVEL
      lastCommand = index
    }
    addFailures(failures, applied)
    if (applied.manifest === undefined || failures.size > 0) continue
    const comparison = compare(await past.manifest(applied.manifest), applied.manifest)
    if ('differs' in comparison) {
      problems.push(
        `this code gives other data in ${comparison.differs} than the cluster had, within the entries ${confirmed + 1} to ${past.index}: keep the old behaviour for a lower \`context.version\``,
      )
      return false
    }
    for (const place of comparison.unverified) unverified.add(place)
    confirmed = past.index
  }
  for (const failure of failures.values())
    problems.push(
      describeFailures(failure, 'has succeeded in the cluster, and fails with this code'),
    )
  if (lastCommand > confirmed) unverified.add(`the entries ${confirmed + 1} to ${lastCommand}`)
  if (lastCommand > 0) for (const place of await past.blindSpots()) unverified.add(place)
  return failures.size === 0
}

/** The state then lacks each command that fails, so later failures may follow from earlier ones. */
async function replayAtLevel({ past, log }: Run): Promise<Failures[]> {
  past.facts().seal = LATEST_LEVEL
  frozen(past.state())
  const failures = new Map<string, Failures>()
  for await (const applied of log) addFailures(failures, applied)
  return [...failures.values()]
}

/** The entries are those of a leader in a term that no cluster reaches. */
async function upgrade(past: Past, machine: object, found: Findings): Promise<void> {
  const { version: to = 0, versionHashes } = machine as {
    version?: number
    versionHashes?: readonly string[]
  }
  const from = past.facts().version
  if (to <= from) return
  const [index, term] = [past.index + 1, Number.MAX_SAFE_INTEGER]
  const stamp = { now: Date.now(), seed: crypto.randomUUID().replaceAll('-', '') }
  const bytes = pack([encodeUpgrade(to, versionHashes)])
  try {
    const first = past.tryUpgrade?.(to, stamp)
    // Each server runs the upgrade at another time.
    await sleep(2)
    const comparison = first && compare(first, past.tryUpgrade!(to, stamp)!)
    if (comparison && 'differs' in comparison)
      throw new Error(
        `it gives other data in ${comparison.differs} each time, so all servers would differ: take the time and random numbers from its context, with clock: true`,
      )
    const [, applied] = await past.apply([
      stampEntry({ index, term }, stamp),
      { index: index + 1, term, kind: 'noop', count: 1, bytes },
    ])
    const failure = upgradeFailureIn(applied!)
    if (failure !== undefined) throw failure.error
    found.upgrade = { from, to }
  } catch (error) {
    found.problems.push(`the upgrade from version ${from} to ${to} fails: ${messageOf(error)}`)
  }
}

const commitsIn = ({ batches }: Applied) =>
  batches.flatMap(({ results }) => results as readonly Commit<unknown, unknown>[])

function addFailures(failures: Map<string, Failures>, applied: Applied): void {
  const upgrades = applied.batches.flatMap((it) => {
    const failure = upgradeFailureIn(it)
    return failure ? [{ index: it.batch.index, command: undefined, error: failure.error }] : []
  })
  for (const { index, command, error } of [
    ...commitsIn(applied).filter((it) => !it.ok),
    ...upgrades,
  ]) {
    if (applied.hasFailed(index)) continue
    const type = nameOf(command)
    if (!failures.has(type)) failures.set(type, { type, count: 0, index, error: messageOf(error) })
    failures.get(type)!.count++
  }
}

/** The command of a part is `[name, command]`. */
function nameOf(command: unknown): string {
  const type = Array.isArray(command) ? nameOf(command[1]) : typeOf(command)
  if (typeof type !== 'string' || type === '') return ''
  return Array.isArray(command) ? `${String(command[0])}.${type}` : type
}

const typesOf = ({ types, parts }: CommandRules = {}): string[] => [
  ...[...(types?.values() ?? [])].map(({ type }) => type),
  ...[...(parts ?? [])].flatMap(([name, part]) =>
    typesOf(part).map((type) => `${String(name)}.${type}`),
  ),
]

export function describeFailures({ type, count, index, error }: Failures, what: string): string {
  const entry = type === '' ? `entry ${index}` : `the command "${type}" at entry ${index}`
  return `${entry} ${what}${count > 1 ? `, and so do ${count - 1} later ones` : ''}: ${error}`
}
