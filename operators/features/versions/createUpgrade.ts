import { concat, defer, Observable } from 'rxjs'
import { CommandFailed, ConfigError, Timeout, UpgradeRefused } from '../../../lib/errors.ts'
import type { Millis } from '../../../lib/types.ts'
import { encodeUpgrade, SEAL } from '../../../lib/versions/upgrades.ts'
import type { CallContext } from '../comparison/calls.ts'
import { awaitVoters } from './versions.ts'
import type { Core } from '../../node/core.ts'
import type { MachineDriver } from '../../machines/driver.ts'
import type { RaftNode } from '../../types/node.ts'
import type { EngineSettings } from '../../options/settings.ts'

type Driver = Pick<MachineDriver<never, unknown>, 'rehearse' | 'version' | 'deduplicator'>
type Context<C, R> = CallContext & Pick<Core<C, R>, 'proposals' | 'deadlines'>

/** Creates `node.upgrade`. */
export const createUpgrade =
  <C, R>(
    machine: { readonly version?: number },
    driver: Driver,
    core: Context<C, R>,
    { proposeTimeout, scheduler }: EngineSettings,
  ): RaftNode<C, R>['upgrade'] =>
  (wanted, { timeout = proposeTimeout, force = false } = {}) =>
    defer(() => {
      const known = machine.version ?? 0
      const version = wanted ?? known
      if (!Number.isSafeInteger(version) || version < 0 || version > known) {
        throw new ConfigError(
          'version',
          version,
          `a whole number from 0 to ${known}, the version of this server's machine`,
        )
      }
      const upgrade$ = proposeUpgrade(driver, core, version, timeout)
      if (force || version <= driver.version()) return upgrade$
      return concat(awaitVoters(core, version, timeout, scheduler), upgrade$)
    })

const UNOBSERVED = { applied: () => undefined, failed: () => undefined }

const proposeUpgrade = <C, R>(
  driver: Driver,
  core: Context<C, R>,
  version: number,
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
    const { machine } = core.state.config
    const isNew = version > driver.version()
    const hashes = isNew ? machine?.versionHashes?.slice(0, version) : undefined
    const propose = (): void => {
      if (subscriber.closed) return
      // A committed upgrade takes as long as it takes.
      let isCommitted = false
      const committed = (): void => void (isCommitted = true)
      const onDeadline = (): void => {
        if (!isCommitted) failed(new Timeout(timeout, 'unknown'))
      }
      subscriber.add(core.deadlines.set(timeout, { onDeadline }))
      const needsSeal = isNew && (hashes !== undefined || machine?.hasClock === true)
      // A leader that refuses the seal refuses the upgrade too, because they share a turn.
      if (needsSeal && !driver.deduplicator().isSealed)
        core.proposals.note(encodeUpgrade(SEAL), UNOBSERVED)
      core.proposals.note(encodeUpgrade(version, hashes), { committed, applied, failed })
    }
    // Other servers refuse the proposal, so a trial would be wasted. A long trial would cost the leadership.
    if (core.state.role.type === 'leader' && hashes === undefined)
      driver.rehearse(version, propose, failed)
    else propose()
  })
