import { tmpdir } from 'node:os'
import type { Command } from 'commander'
import { verifyBackup, type Index } from 'rxraft'
import type { Listed } from '../../extensions/archive/catalog.ts'
import { earlierBases, fromArchive } from '../../extensions/archive/rehearsal/fromArchive.ts'
import { after, PointUnreachable } from '../../extensions/archive/replay/pointUnreachable.ts'
import { readLog } from '../../extensions/archive/replay/readLog.ts'
import type { ReplayContext } from '../../extensions/archive/replay/replay.ts'
import { pointOf, type Timeline } from '../../extensions/archive/replay/timeline.ts'
import { verifyOn } from '../../extensions/archive/replay/verify.ts'
import { print } from '../cliClient.ts'
import { formatBackup, formatSize } from '../cluster/backupCommands.ts'
import type { Io } from '../io.ts'
import { progressPrinter } from '../streams.ts'
import { formatArchived, readArchived, timelineAt, type ArchivedFlags } from './archived.ts'
import { describeRehearsal, rehearseOn } from './rehearsal.ts'
import { codeIn, replaying, STORE_CODE, type Code } from './replaying.ts'
import { describeUnverified } from './restorePoint.ts'

export interface VerifyFlags extends ArchivedFlags {
  readonly index?: number
  readonly machine?: string
  readonly json?: true
}

/** Checks one backup and the log after it. With the code, it also replays the backup before that up to this one, and rehearses its deploy. */
export async function verifyArchive(place: string, flags: VerifyFlags, command: Command, io: Io) {
  const timeline = await timelineAt(place, flags, command)
  const { backups, lineage, end } = timeline
  const backup = backupAt(backups, flags.index, command)
  const onProgress = progressPrinter(io, formatSize)
  const summary = await readArchived(timeline, backup, (bytes, name) =>
    verifyBackup(bytes, { name, onProgress }),
  )
  const last = backups.find(({ index }) => index > backup.index) ?? end
  const own = summary.machine === 'store' ? STORE_CODE : undefined
  const code = flags.machine === undefined ? own : await codeIn(flags.machine, command)
  const rehearsal =
    flags.machine === undefined
      ? undefined
      : await rehearseOnArchive(timeline, backup, last.index, code!)
  const isReplayed = code !== undefined && (rehearsal?.problems ?? []).length === 0
  const unverified = isReplayed
    ? await replaying({ code, timeline }, tmpdir(), (context) =>
        replayAround(context, backup, last.index),
      )
    : await readAll(timeline, backup, last.index)
  const others = backups.filter((it) => it !== backup).map((it) => `  ${formatArchived(it)}`)
  const log = { ...pointOf(last), isReplayed, unverified }
  const listed = backups.map((it) => ({ lineage, ...pointOf(it) }))
  print(io, flags, { ...summary, log, backups: listed, rehearsal }, () =>
    [
      `The backup is in order: ${formatBackup(summary)}`,
      `The log ${isReplayed ? 'replays' : 'is whole'} up to ${formatArchived(last)}.`,
      ...(code
        ? describeUnverified(unverified)
        : ['To check that your code can replay it, give --machine FILE.']),
      ...(others.length > 0 ? [`Other backups in the lineage ${lineage}:`, ...others] : []),
      ...(rehearsal ? describeRehearsal({ ...rehearsal, unverified: [] }, unverified) : []),
    ].join('\n'),
  )
  return rehearsal
}

/** Begins as early as the log is whole. */
async function rehearseOnArchive(timeline: Timeline, backup: Listed, goal: Index, code: Code) {
  for (const base of await earlierBases(timeline, backup)) {
    try {
      return await rehearseOn(fromArchive(timeline, base, goal), code)
    } catch (error) {
      if (!(error instanceof PointUnreachable)) throw error
    }
  }
  return rehearseOn(fromArchive(timeline, backup, goal), code)
}

function backupAt(all: readonly Listed[], index = all.at(-1)!.index, command: Command): Listed {
  const backup = all.findLast((it) => it.index === index)
  if (backup !== undefined) return backup
  const nearest = [all.findLast((it) => it.index < index), all.find((it) => it.index > index)]
  const others = nearest.flatMap((it) => (it ? formatArchived(it) : [])).join(' or ')
  return command.error(`error: no backup has the index ${index}: use ${others}`)
}

async function readAll(timeline: Timeline, backup: Listed, goal: Index): Promise<string[]> {
  let good = pointOf(backup)
  try {
    if (goal > good.index) {
      for await (const { last, marks } of readLog(timeline, backup.index)) {
        good = { index: last, time: marks.at(-1)![1] }
        if (last >= goal) break
      }
    }
    return []
  } catch (error) {
    throw error instanceof PointUnreachable ? after(error, good) : error
  }
}

/** An archive is healthy only if one backup replays to the next. */
async function replayAround(
  context: ReplayContext,
  backup: Listed,
  goal: Index,
): Promise<string[]> {
  async function replay(base: Listed, to: Index): Promise<readonly string[]> {
    const verdict = await verifyOn(context, base, to)
    await verdict.replay.past.close()
    if (verdict.fault) throw verdict.fault
    return verdict.unverified
  }
  const own = await replay(backup, goal)
  const before = context.timeline.backups.findLast(({ index }) => index < backup.index)
  const earlier = await (before ? replay(before, backup.index) : Promise.resolve([])).catch(
    (error: unknown) => {
      if (!(error instanceof PointUnreachable)) throw error
      const problem = `the backup with ${formatArchived(backup)} and the log after it are in order, but not the time before: ${error.problem}`
      throw new PointUnreachable(error.reason, problem, error.lastGood)
    },
  )
  return [...new Set([...own, ...earlier])]
}
