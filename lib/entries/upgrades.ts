import type { Batch } from '../batch.ts'
import { namingIn } from './naming.ts'
import { textIn } from './control.ts'
import type { Index } from '../types.ts'

/**
 * An upgrade switches the state machines of all servers to a version, at the same entry. Entry 1 has
 * the first version of a cluster.
 */

const PATTERN = /^\{"version":(\d+)(?:,"hashes":(\[.*\]))?\}$/s

/**
 * The seal is an upgrade to this version, which no machine has. So rxraft 0.2 stops at it with `UnknownVersion`. For
 * later releases it is no upgrade.
 */
export const SEAL = 3_000_000_000_000_000

/** The seal of level 2 is the next version. Release 101af34 stops at it too. */
export const LATEST_SEAL = 2

export const versionOfSeal = (level: number): number => SEAL + level - 1

/** 0 for any other version. A level that this release lacks counts as a version, and stops it. */
const sealOfVersion = (version = 0): number =>
  version >= SEAL && version <= versionOfSeal(LATEST_SEAL) ? version - SEAL + 1 : 0

/** The level of the seal in a batch, or 0. */
export const sealIn = (batch: Batch): number =>
  batch.index === 1 && namingIn(batch)?.stamp !== undefined ? 1 : sealOfVersion(numberIn(batch))

export const isSeal = (batch: Batch): boolean => sealIn(batch) > 0

/** The payload of an upgrade. Version 0.2 would ignore one with hashes, so the seal must come first. */
export const encodeUpgrade = (version: number, hashes?: readonly string[]): Uint8Array =>
  new TextEncoder().encode(JSON.stringify({ version, hashes }))

/** The version to which a batch upgrades. `undefined` if it is no upgrade. */
export function versionIn(batch: Batch): number | undefined {
  const version = numberIn(batch)
  return sealOfVersion(version) > 0 ? undefined : version
}

/** Whether the batch is an upgrade to this version, or to a later one. */
export const isUpgradeTo = (batch: Batch, version: number): boolean =>
  (versionIn(batch) ?? -1) >= version

/** An upgrade that a server wants from its leader. */
export interface WantedUpgrade {
  readonly version: number
  readonly hashes: readonly string[] | undefined
  readonly needsSeal: boolean
  /** An upgrade after this entry fulfils the request. */
  readonly after: Index
}

function numberIn(batch: Batch): number | undefined {
  if (batch.kind !== 'noop') return undefined
  const [, version] = PATTERN.exec(textIn(batch, 'upgrade')) ?? []
  return version === undefined ? namingIn(batch)?.version : Number(version)
}

/** The hashes of the code that proposed an upgrade, from version 1 on. Only an upgrade that has them can fail. */
export function hashesIn(batch: Batch): readonly string[] | undefined {
  const hashes = PATTERN.exec(textIn(batch, 'upgrade'))?.[2]
  return hashes === undefined ? undefined : (JSON.parse(hashes) as string[])
}

/** The first version whose upgrade is certainly another in the two lists of hashes. */
export function firstChanged(one: readonly string[], other: readonly string[]): number | undefined {
  const isExact = (hash = '~'): boolean => !hash.startsWith('~')
  const at = one.findIndex((hash, i) => isExact(hash) && isExact(other[i]) && hash !== other[i])
  return at < 0 ? undefined : at + 1
}
