import type { ApplyContext } from '../../types/machine.ts'
import { copyState, isOfClass } from './copyState.ts'
import { findObject } from './findObject.ts'

/** A reducer, or what `combine` makes of several. */
interface Upgradable {
  readonly initial?: unknown
  upgrade?(state: unknown, version: number, context?: ApplyContext): unknown
  readonly parts?: Readonly<Record<string, Upgradable>>
}

type States = Readonly<Record<string, unknown>>

/** The upgrades of one entry. */
export interface Upgrade {
  /** The version in force. */
  readonly from: number
  readonly to: number
  readonly context: ApplyContext
  /** Lets `upgrade` return nothing, as it may have done when an earlier release applied the entry. */
  readonly mayErase?: boolean
}

/** Returns the state after all upgrades. Throws what the machine throws, and `TypeError` if it returns nothing. */
export function upgradeState(machine: Upgradable, before: unknown, upgrade: Upgrade): unknown {
  if (machine.upgrade === undefined) return before
  let state = before
  for (let version = upgrade.from + 1; version <= upgrade.to; version++) {
    const next = machine.upgrade(state, version, upgrade.context)
    if (upgrade.mayErase !== true) checkKept(machine, state, next, 'upgrade')
    state = next
  }
  return state
}

function checkKept({ parts = {} }: Upgradable, before: unknown, after: unknown, name: string) {
  if (before === after) return
  if (after === undefined) throw new TypeError(`${name} returned undefined instead of the state`)
  for (const [key, part] of Object.entries(parts)) {
    const stateIn = (states: unknown) =>
      key in (states as States) ? (states as States)[key] : part.initial
    checkKept(part, stateIn(before), stateIn(after), `upgrade of the part "${key}"`)
  }
}

/** Runs the upgrades on a copy, and throws their error. Does nothing if that could change the state itself. */
export function tryUpgrade(machine: Upgradable, state: unknown, upgrade: Upgrade): void {
  let isSeparate = true
  const copy = copyUpgradable(machine, state, (value) => {
    isSeparate &&= findObject(value, isOfClass) === undefined
    return copyState(value)
  })
  if (isSeparate && copy !== undefined) upgradeState(machine, copy.state, upgrade)
}

/** Copies what `upgrade` could change in place. Returns `undefined` for a state that is too deep or throws. */
export function copyUpgradable(
  machine: Upgradable,
  state: unknown,
  copy: (value: unknown) => unknown = copyState,
): { readonly state: unknown } | undefined {
  const copyOf = (part: Upgradable, value: unknown): unknown => {
    const { parts } = part
    if (parts === undefined) return part.upgrade === undefined ? value : copy(value)
    const entries = Object.entries(value as States)
    return Object.fromEntries(entries.map(([name, own]) => [name, copyOf(parts[name]!, own)]))
  }
  try {
    return { state: copyOf(machine, state) }
  } catch {
    return undefined
  }
}
