import {
  LATEST_LEVEL,
  sealOfVersion,
  versionOfSeal,
} from '../../../lib/protocol/additions/levels/levels.ts'
import type { SnapshotOrigin } from '../../../lib/protocol/types.ts'

// How snapshots carry the level: a release that lacks it finds a seal in place of the machine's version, and stops.

interface Sealed {
  readonly version: number
  readonly seal: number
}

/** The machine's version stands in the field of its level. All later levels share the last one. Do not rename them. */
const FIELDS = ['version', 'sealedVersion', 'twiceSealedVersion', 'versionAtLevel'] as const
const LAST = FIELDS.length - 1

export type SavedVersion = { readonly [Field in (typeof FIELDS)[number]]?: number }

export function saveSealed({ version, seal }: Sealed): SavedVersion {
  if (version === 0 && seal === 0) return {}
  const own = Math.min(seal, LAST)
  const valueAt = (i: number) => (i === own ? version : versionOfSeal(i === own - 1 ? seal : i + 1))
  return Object.fromEntries(FIELDS.slice(0, own + 1).map((field, i) => [field, valueAt(i)]))
}

export function loadSealed(saved: SavedVersion): Sealed {
  const values = FIELDS.map((field) => saved[field])
  const own = values.findIndex((value) => sealOfVersion(value) === 0)
  return { version: values[own] ?? 0, seal: sealOfVersion(values[own - 1]) }
}

/** A restored cluster is a new one, so it begins at the highest level. */
export const sealedOrigin = (version: number) => ({
  machineVersion: versionOfSeal(LATEST_LEVEL),
  versionAtLevel: version,
})

/** The restores of earlier releases began at level 1, or kept level 2. */
export function sealedIn(origin: SnapshotOrigin): Sealed {
  const { machineVersion, versionAtLevel = 0, hasSecondSeal } = origin
  const seal = sealOfVersion(machineVersion)
  if (seal > 0) return { version: versionAtLevel, seal }
  return { version: machineVersion, seal: hasSecondSeal === true ? 2 : 1 }
}
