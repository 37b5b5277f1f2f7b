import { concat, defer, Observable } from 'rxjs'
import { ConfigError, Timeout } from '../../../lib/errors.ts'
import type { Millis } from '../../../lib/types.ts'
import type { CallContext } from '../comparison/calls.ts'
import { awaitVoters } from '../comparison/versions.ts'
import type { Core } from '../core.ts'
import type { MachineDriver } from '../machine/driver.ts'
import type { RaftNode } from '../node.ts'
import type { EngineSettings } from '../settings.ts'

type Driver = Pick<MachineDriver<never, unknown>, 'rehearse' | 'version'>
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

const proposeUpgrade = <C, R>(
  driver: Driver,
  core: Context<C, R>,
  version: number,
  timeout: Millis,
) =>
  new Observable<number>((subscriber) => {
    const failed = (error: unknown): void => subscriber.error(error)
    const applied = (inForce: number): void => {
      subscriber.next(inForce)
      subscriber.complete()
    }
    const propose = (): void => {
      if (subscriber.closed) return
      const onDeadline = (): void => failed(new Timeout(timeout, 'unknown'))
      subscriber.add(core.deadlines.set(timeout, { onDeadline }))
      core.proposals.upgrade(version, { applied, failed })
    }
    // Other servers refuse the proposal, so a trial would be wasted.
    if (core.state.role.type === 'leader') driver.rehearse(version, propose, failed)
    else propose()
  })
