import {
  catchError,
  concat,
  concatMap,
  defer,
  delayWhen,
  EMPTY,
  Observable,
  of,
  throwError,
} from 'rxjs'
import {
  CommandFailed,
  NotLeader,
  RaftError,
  Timeout,
  UpgradeRefused,
} from '../../lib/protocol/errors.ts'
import { isStateless } from '../../lib/protocol/additions/cluster/witnesses.ts'
import { leaderOf } from '../../lib/protocol/state.ts'
import type { Millis } from '../../lib/protocol/types.ts'
import {
  encodeSeal,
  encodeUpgrade,
  type WantedUpgrade,
} from '../../lib/protocol/entries/upgrades.ts'
import { allows } from '../../lib/protocol/additions/levels/levels.ts'
import type { CallContext } from '../comparison/calls.ts'
import { askLeader } from './askLeader.ts'
import { awaitMark } from './markPartVersions.ts'
import { invalidVersion, refuseUnknownVersion } from './refuseUnknownVersion.ts'
import { awaitCode, refuseOldCode, voters, whyUncommitted, type Awaited } from './versions.ts'
import type { Dispatcher } from '../calls/dispatcher.ts'
import type { MachineDriver } from '../machines/driver.ts'
import type { RaftNode } from '../../lib/types/node.ts'
import type { EngineSettings } from '../../lib/options/settings.ts'

type Driver = Pick<MachineDriver<never, unknown>, 'rehearse' | 'version' | 'facts'>
type Context<C, R> = CallContext &
  Pick<Dispatcher<C, R>, 'proposals' | 'deadlines' | 'steps$' | 'isStarted'>
type Upgrade = Omit<WantedUpgrade, 'after'>

/** Creates `node.upgrade`. */
export const createUpgrade =
  <C, R>(
    machine: { readonly version?: number },
    driver: Driver,
    dispatcher: Context<C, R>,
    { proposeTimeout, scheduler }: EngineSettings,
    readIndex: RaftNode<C, R>['readIndex'],
    awaited: Awaited = voters,
  ): RaftNode<C, R>['upgrade'] =>
  (wanted, { timeout = proposeTimeout, force = false } = {}) =>
    defer(() => {
      const known = machine.version ?? 0
      const version = wanted ?? known
      if (!Number.isSafeInteger(version) || version < 0) throw invalidVersion(version, known)
      const asksLeader = (): boolean =>
        dispatcher.isStarted && dispatcher.state.role.type !== 'leader'
      // A witness would never learn the result.
      if (asksLeader() && isStateless(dispatcher.state))
        throw new NotLeader(leaderOf(dispatcher.state))
      if (version > known)
        return refuseUnknownVersion(dispatcher, version, known, timeout, scheduler)
      const submit$ = defer(() => {
        const upgrade = upgradeTo(version, driver, dispatcher)
        if (!asksLeader()) return propose(dispatcher, upgrade, timeout)
        if (version <= driver.version()) return of(driver.version())
        return askLeader(dispatcher, driver, upgrade, timeout, scheduler)
      })
      const upgrade$ = defer(() =>
        concat(
          wanted === undefined && version <= driver.version() && dispatcher.isStarted
            ? refuseOldCode(dispatcher, timeout, scheduler)
            : EMPTY,
          force || version <= driver.version()
            ? EMPTY
            : awaitCode(dispatcher, awaited, version, timeout, scheduler),
          rehearse(version, driver, dispatcher),
          // A long trial can cost the leadership, and would do so again in another call.
          submit$.pipe(
            catchError((error: unknown) =>
              isOfLeaderChange(error) ? submit$ : throwError(() => error),
            ),
            delayWhen(() => awaitMark(machine, driver, dispatcher, scheduler)),
          ),
        ),
      )
      // The trial needs the present state, and an earlier failure must not count as this call's.
      return asksLeader() ? readIndex({ timeout }).pipe(concatMap(() => upgrade$)) : upgrade$
    })

const isOfLeaderChange = (error: unknown): boolean =>
  error instanceof RaftError && ['not-leader', 'superseded'].includes(error.code)

function upgradeTo(version: number, driver: Driver, { state }: CallContext): Upgrade {
  const { machine } = state.config
  const isNew = version > driver.version()
  const hashes = isNew ? machine?.versionHashes?.slice(0, version) : undefined
  const { seal } = driver.facts()
  const needsSeal =
    (hashes !== undefined && !allows(seal, 'hashesInUpgrades')) ||
    (isNew && machine?.hasClock === true && !allows(seal, 'stamps'))
  return { version, hashes, needsSeal }
}

/** An upgrade with hashes may fail in the log, so it needs no trial. */
const rehearse = (
  version: number,
  driver: Driver,
  dispatcher: CallContext & { isStarted: boolean },
) =>
  new Observable<never>((subscriber) => {
    const done = (): void => subscriber.complete()
    if (!dispatcher.isStarted || upgradeTo(version, driver, dispatcher).hashes !== undefined)
      return done()
    driver.rehearse(version, done, (error) => subscriber.error(error))
  })

const UNOBSERVED = { applied: () => undefined, failed: () => undefined }

const propose = <C, R>(
  dispatcher: Context<C, R>,
  { version, hashes, needsSeal }: Upgrade,
  timeout: Millis,
) =>
  new Observable<number>((subscriber) => {
    const failed = (error: unknown): void =>
      subscriber.error(
        error instanceof CommandFailed ? new UpgradeRefused(version, error.cause) : error,
      )
    const applied = (inForce: number): void => {
      subscriber.next(inForce)
      subscriber.complete()
    }
    // A committed upgrade takes as long as it takes.
    let isCommitted = false
    const committed = (): void => void (isCommitted = true)
    const onDeadline = (): void => {
      if (!isCommitted)
        failed(new Timeout(timeout, 'unknown', whyUncommitted(dispatcher.state, version)))
    }
    subscriber.add(dispatcher.deadlines.set(timeout, { onDeadline }))
    // A leader that refuses the seal refuses the upgrade too, because they share a turn.
    if (needsSeal) dispatcher.proposals.note(encodeSeal(1), UNOBSERVED)
    dispatcher.proposals.note(encodeUpgrade(version, hashes), { committed, applied, failed })
  })
