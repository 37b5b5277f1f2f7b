import { defer, filter, first, ignoreElements, map, merge, tap } from 'rxjs'
import type { Observable, SchedulerLike } from 'rxjs'
import { NotLeader, Timeout, UpgradeRefused } from '../../lib/protocol/errors.ts'
import { leaderOf } from '../../lib/protocol/state.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import type { Index, Millis } from '../../lib/protocol/types.ts'
import { isUpgradeTo, type WantedUpgrade } from '../../lib/protocol/entries/upgrades.ts'
import { upgradeFailureIn } from '../machines/common/deduplication.ts'
import {
  deadline,
  polling,
  repeating,
  requestOrThrow,
  type CallContext,
} from '../comparison/calls.ts'
import { whyUncommitted } from './versions.ts'

/** Has the leader append an upgrade, and emits the version in force once this server has applied that entry. */
export const askLeader = (
  node: CallContext & { readonly steps$: Observable<Step> },
  driver: { version(): number },
  wanted: Omit<WantedUpgrade, 'after'>,
  timeout: Millis,
  scheduler: SchedulerLike,
): Observable<number> =>
  defer(() => {
    const { version } = wanted
    const upgrade = { ...wanted, after: node.state.appliedIndex }
    let entry: Index | undefined
    const isDone = ({ state, committed, applied }: Step): boolean => {
      if (driver.version() >= version) return true
      const result = applied.find(({ batch }) => isUpgradeTo(batch, version))
      entry ??= (result?.batch ?? committed.find((batch) => isUpgradeTo(batch, version)))?.index
      if (entry === undefined || state.appliedIndex < entry) return false
      // A server that has fetched a state knows no error.
      const { error = `see the notice upgrade-failed of entry ${entry} on another server` } =
        (result && upgradeFailureIn(result)) ?? {}
      throw new UpgradeRefused(version, error)
    }
    const ask = (): void => {
      const { state } = node
      const leader = leaderOf(state)
      if (leader === state.config.id) throw new NotLeader(leader)
      requestOrThrow(node, { type: 'upgradeWanted', upgrade })
    }
    // A committed upgrade takes as long as it takes.
    const isOpen = (): boolean => entry === undefined
    const late$ = deadline(timeout, scheduler).pipe(
      filter(isOpen),
      tap(() => {
        throw new Timeout(timeout, 'unknown', whyUncommitted(node.state, version))
      }),
    )
    const asking$ = repeating(() => isOpen() && ask(), scheduler)
    const work$ = merge(polling(node, scheduler), late$, asking$).pipe(ignoreElements())
    return merge(work$, node.steps$).pipe(
      first(isDone),
      map(() => driver.version()),
    )
  })
