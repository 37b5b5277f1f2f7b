/** The version in force of a machine, and of each part that has begun. Logs and snapshots contain these fields: do not rename them. */
export interface PartVersions {
  readonly version: number
  /** Only a combined machine has them. */
  readonly parts?: readonly PartVersion[]
}

/** `since` and `upgrades` count in versions of the machine around the part. */
export interface PartVersion extends PartVersions {
  readonly name: string
  readonly isMain: boolean
  readonly since: number
  readonly upgrades: readonly number[]
}

const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0

export function arePartVersions(value: unknown): value is PartVersions {
  const { version, parts = [] } = Object(value) as Partial<PartVersions>
  return isCount(version) && Array.isArray(parts) && parts.every(isPart)
}

function isPart(value: unknown): boolean {
  const { name, since, upgrades } = Object(value) as Partial<PartVersion>
  const hasNumbers = isCount(since) && Array.isArray(upgrades) && upgrades.every(isCount)
  return typeof name === 'string' && hasNumbers && arePartVersions(value)
}
