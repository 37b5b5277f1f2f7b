import { lastIndexOf, slice, type Batch } from '../../lib/protocol/batch.ts'
import { afterSkipped, read } from '../../lib/protocol/log.ts'
import type { Index } from '../../lib/protocol/types.ts'
import { versionIn } from '../../lib/protocol/entries/upgrades.ts'
import { commitsIn } from '../machines/commandsIn.ts'
import { DecodedCommands } from '../machines/decodedCommands.ts'
import { isStorable, resultAgain, UNKEPT } from '../../lib/results/kept.ts'
import { asStored } from '../../lib/results/plain.ts'
import { estimateSize } from '../../lib/results/size.ts'
import { resultGroupMemory } from '../../lib/codec/heap.ts'
import { firstReadable } from '../calls/history.ts'
import { LogContext, type BatchContext } from './contexts.ts'
import type { Source } from './source.ts'
import type { ConsumeOptions, FollowedCommit } from '../../lib/types/streams.ts'

/** A reader has no more than one page in memory. A single batch may exceed the bytes. */
const PAGE_ENTRIES = 512
const PAGE_BYTES = 256 * 1024

export interface Page<C> {
  readonly commits: readonly FollowedCommit<C>[]
  /** The last entry that was read, with a command or without. */
  readonly last: Index
  /** An entry may have changed the state without a command, or a commit lacks the context that `apply` had. */
  readonly needsReset: boolean
  /** Holds the large command that was read last, until it is released. */
  readonly commands?: Pick<DecodedCommands<C>, 'release'>
}

/** The first position from `position` on after which this server knows all commands, and which of them failed. */
export function resumableAfter<C>({ dispatcher, driver }: Source<C>, position: Index): Index {
  const { log, appliedIndex } = dispatcher.state
  const { skipped, failed } = driver.facts()
  const base = Math.max(skipped.base, Math.min(failed.base, appliedIndex))
  return firstReadable(log, base, position + 1) - 1
}

/** Reads the log for one subscriber. */
export class LogPages<C> {
  #context: LogContext | undefined

  constructor(
    private readonly source: Source<C>,
    private readonly includeFailed: boolean,
  ) {}

  /** Reads applied entries after a position that is resumable. */
  read(position: Index, last: Index = this.source.dispatcher.state.appliedIndex): Page<C> {
    const { source } = this
    const { log } = source.dispatcher.state
    const facts = source.driver.facts()
    const context = this.#contextAt(position)
    const batches = read(log, position + 1, Math.min(last, position + PAGE_ENTRIES), PAGE_BYTES)
    const commits: FollowedCommit<C>[] = []
    const commands = new DecodedCommands(source.settings.codec)
    let lacksContext = false
    for (const batch of batches) {
      const known = context.pass(batch, facts)
      const own = commitsOf(source, commands, batch, known, facts, this.includeFailed)
      lacksContext ||= own.length > 0 && known.isIncomplete === true
      commits.push(...own)
    }
    return {
      commits,
      commands,
      last: afterSkipped(log, lastIndexOf(batches.at(-1)!) + 1) - 1,
      // Entry 1 has the version with which the cluster begins.
      needsReset:
        lacksContext || batches.some((batch) => batch.index > 1 && versionIn(batch) !== undefined),
    }
  }

  /** The next page begins elsewhere. */
  reset(): void {
    this.#context = undefined
  }

  #contextAt(position: Index): LogContext {
    const { log } = this.source.dispatcher.state
    const facts = this.source.driver.facts()
    const index = this.#context?.index ?? -1
    if (index < log.base.index || index > position) this.reset()
    this.#context ??= new LogContext(log, facts, position)
    this.#context.skipTo(log, facts, position)
    return this.#context
  }
}

/** Reads the outbox, which has all commits after its `base`. Stops before a wanted result that it lacks. */
export function readOutbox<C>(
  source: Source<C>,
  position: Index,
  last: Index,
  { includeFailed = false, results = false }: ConsumeOptions,
  reads: (command: C) => boolean,
): Omit<Page<C>, 'needsReset'> & { readonly unplain?: string } {
  const commits: FollowedCommit<C>[] = []
  const commands = new DecodedCommands(source.settings.codec)
  let [entries, bytes, resultBytes, end] = [0, 0, 0, position]
  for (const waiting of source.driver.facts().outbox.after(position)) {
    if (waiting.index > last) break
    if (entries >= PAGE_ENTRIES || bytes >= PAGE_BYTES) return { commits, commands, last: end }
    const first = Math.max(position + 1, waiting.index)
    end = Math.min(last, lastIndexOf(waiting), first + PAGE_ENTRIES - 1)
    if (end < first) return { commits, commands, last: end }
    const lost = new Set(waiting.lost)
    const batch = slice(waiting, first, end)
    const marks = { skipped: new Set(waiting.skipped), failed: new Set(waiting.failed) }
    for (const commit of commitsOf(source, commands, batch, waiting, marks, includeFailed)) {
      if (results && reads(commit.command)) {
        const { index } = commit
        const result = lost.has(index)
          ? UNKEPT
          : resultAgain(waiting.results[index - waiting.index])
        if (result === UNKEPT) return { commits, commands, last: index - 1 }
        // A consumer gets the same result before and after a restart.
        const stored = isStorable(result) ? asStored(result) : { result }
        if ('unplain' in stored) return { commits, commands, last: index - 1, ...stored }
        Object.assign(commit, stored)
      }
      commits.push(commit)
    }
    if (end < lastIndexOf(waiting)) return { commits, commands, last: end }
    entries += batch.count
    bytes += batch.bytes.length
    // A page holds the decoded results of each parcel that it reads.
    if (results) resultBytes += estimateSize(waiting.results, end)
    if (resultBytes > resultGroupMemory() / 2) return { commits, commands, last: end }
  }
  return { commits, commands, last }
}

type Marks = Readonly<Record<'skipped' | 'failed', { has(index: Index): boolean }>>

function commitsOf<C>(
  { dispatcher, settings }: Source<C>,
  commands: DecodedCommands<C>,
  batch: Batch,
  { version, stamp }: BatchContext,
  { skipped, failed }: Marks,
  includeFailed: boolean,
): FollowedCommit<C>[] {
  const hasVersion = version !== undefined && settings.machine.version !== undefined
  const context = { ...(hasVersion && { version }), ...stamp }
  const commits: FollowedCommit<C>[] = []
  for (const found of commitsIn(batch, commands)) {
    const { index, term, error } = found
    const ok = !failed.has(index)
    if (skipped.has(index) || !(ok || includeFailed)) continue
    const isReplay = index <= dispatcher.state.lastReplayed
    const onDemand = commands.onDemandOf(found)
    const command = onDemand ? (undefined as C) : found.command
    const commit = { type: 'commit', index, term, command, ok, isReplay, ...context } as const
    if (onDemand) Object.defineProperty(commit, 'command', onDemand)
    commits.push(error === undefined ? commit : { ...commit, error })
  }
  return commits
}
