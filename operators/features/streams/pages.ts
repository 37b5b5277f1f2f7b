import { lastIndexOf } from '../../../lib/batch.ts'
import { afterSkipped, read } from '../../../lib/log.ts'
import type { Index } from '../../../lib/types.ts'
import { versionIn } from '../../../lib/versions/upgrades.ts'
import { commandsIn } from '../../machines/commandsIn.ts'
import { firstReadable } from '../../node/history.ts'
import type { Source } from './source.ts'
import type { FollowedCommit } from '../../types/streams.ts'

/** A reader has no more than one page in memory. A single batch may exceed the bytes. */
const PAGE_ENTRIES = 512
const PAGE_BYTES = 256 * 1024

interface Page<C> {
  readonly commits: readonly FollowedCommit<C>[]
  /** The last entry that was read, with a command or without. */
  readonly last: Index
  /** Whether an entry may have changed the state without a command. */
  readonly hasUpgrade: boolean
}

/** The first position from `position` on after which this server knows all commands, and which of them failed. */
export function resumableAfter<C>({ core, driver }: Source<C>, position: Index): Index {
  const { log, appliedIndex } = core.state
  const { skipped, failed } = driver.deduplicator()
  const base = Math.max(skipped.base, Math.min(failed.base, appliedIndex))
  return firstReadable(log, base, position + 1) - 1
}

/** Reads applied entries after a position that is resumable. */
export function readPage<C>(
  { core, driver, settings }: Source<C>,
  position: Index,
  includeFailed: boolean,
  last: Index = core.state.appliedIndex,
): Page<C> {
  const { log, lastReplayed } = core.state
  const { skipped, failed } = driver.deduplicator()
  const batches = read(log, position + 1, Math.min(last, position + PAGE_ENTRIES), PAGE_BYTES)
  const commits: FollowedCommit<C>[] = []
  for (const batch of batches) {
    for (const { index, term, command, error } of commandsIn(batch, settings.codec)) {
      const ok = !failed.has(index)
      if (skipped.has(index) || !(ok || includeFailed)) continue
      const commit = {
        type: 'commit',
        index,
        term,
        command,
        ok,
        isReplay: index <= lastReplayed,
      } as const
      commits.push(error === undefined ? commit : { ...commit, error })
    }
  }
  return {
    commits,
    last: afterSkipped(log, lastIndexOf(batches.at(-1)!) + 1) - 1,
    // Entry 1 has the version with which the cluster begins.
    hasUpgrade: batches.some((batch) => batch.index > 1 && versionIn(batch) !== undefined),
  }
}
