import { isDurable } from '../../lib/options/checks.ts'
import type { PartVersion, PartVersions } from '../../lib/protocol/entries/partVersions.ts'
import { rulesOf } from '../../lib/support/commandRules.ts'
import type { AnyOptions } from './types.ts'
import type { Timeline } from './versions.ts'

/** A part as the code of a release has it. */
export interface NumberedPart extends Timeline {
  readonly name: string
  readonly isMain: boolean
  readonly machine: object
}

/** Returns `undefined` for a machine that is not combined. */
export function numberedParts(machine: object): readonly NumberedPart[] | undefined {
  const { parts, main, upgrades } = machine as AnyOptions & { parts?: Record<string, object> }
  const rules = rulesOf(machine)?.parts
  const numbered = (name: string, part: object): NumberedPart => ({
    name,
    isMain: name === main,
    since: rules?.get(name)?.since ?? 0,
    upgrades: upgrades?.[name] ?? [],
    machine: part,
  })
  // A database in a thread shows only its rules. Its own versions are its migrations, which have hashes.
  if (isDurable(machine)) return rules && [...rules.keys()].map((it) => numbered(String(it), {}))
  return parts && Object.entries(parts).map(([name, part]) => numbered(name, part))
}

/** The versions that this code gives its parts while the whole machine has `version`. */
export function partVersionsAt(machine: object, version: number): PartVersions {
  const versionsOf = ({ machine, ...part }: NumberedPart): PartVersion => {
    const upgrades = part.upgrades.filter((at) => at <= version)
    return { ...part, upgrades, ...partVersionsAt(machine, upgrades.length) }
  }
  const begun = numberedParts(machine)?.filter(({ since }) => since <= version)
  return begun === undefined ? { version } : { version, parts: begun.map(versionsOf) }
}

/** Whether a later release could give this version to another change. It may also wrap a lone reducer in `combine`. */
export function canBeRenumbered(machine: object, version: number): boolean {
  if (!isDurable(machine)) return version > 0
  return numberedParts(machine)?.some(({ since }) => since > 0 && since <= version) === true
}
