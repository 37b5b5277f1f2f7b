import type { Batch } from '../batch.ts'
import { namingIn } from './naming.ts'
import { textIn } from './control.ts'
import { sealOfVersion, versionOfSeal } from '../additions/levels/levels.ts'
import type { Index } from '../types.ts'

/**
 * An upgrade switches the state machines of all servers to a version, at the same entry. Entry 1 has
 * the first version of a cluster.
 */

const PATTERN = /^\{"version":(\d+)(?:,"hashes":(\[.*\]))?\}$/s

/** The level that a batch gives its cluster, or 0. A seal has the form of an upgrade, and is none. */
export function sealIn(batch: Batch): number {
  const first = batch.index === 1 ? namingIn(batch) : undefined
  return first?.seal ?? (first?.stamp === undefined ? sealOfVersion(numberIn(batch)) : 1)
}

export const encodeSeal = (level: number): Uint8Array => encodeUpgrade(versionOfSeal(level))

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
