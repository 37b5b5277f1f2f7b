import type { PartVersion, PartVersions } from '../../lib/protocol/entries/partVersions.ts'
import { lineOf } from './advice.ts'
import { numberedParts, type NumberedPart } from './partVersions.ts'
import type { Part } from './types.ts'
import { ownVersion, type Timeline } from './versions.ts'

/**
 * Says how the code contradicts the stored versions, and what would be right. `all` ascend by version. `path` leads to a
 * nested machine.
 */
export function findContradiction(
  machine: object,
  all: readonly PartVersions[],
  path: readonly string[] = [],
): string | undefined {
  const parts = numberedParts(machine) ?? []
  const history = all.filter((stored) => !isRearranged(parts, stored))
  for (const stored of history.toReversed()) {
    for (const part of parts) {
      const problem = problemOf(part, stored)
      if (problem === undefined) continue
      const name = [...path, part.name].join('.')
      return `the part "${name}" ${problem}. ${remedyFor(parts, history, path)}`
    }
  }
  const within = (part: NumberedPart) => {
    const own = history.flatMap((stored) => storedOf(part, stored) ?? [])
    return findContradiction(part.machine, own, [...path, part.name])
  }
  return parts.map(within).find((found) => found !== undefined)
}

/** The main part keeps its data under any name, also if it has run without `combine`. */
function storedOf(
  { name, isMain }: NumberedPart,
  { parts, version }: PartVersions,
): PartVersion | undefined {
  if (parts === undefined)
    return isMain ? { name, isMain, version, since: 0, upgrades: [] } : undefined
  return parts.find((it) => isMain && it.isMain) ?? parts.find((it) => it.name === name)
}

function problemOf(part: NumberedPart, stored: PartVersions): string | undefined {
  const own = storedOf(part, stored)
  const [had, given] = [own?.version ?? 0, ownVersion(part, stored.version)]
  // Without `upgrade`, a new part can begin at any version, and one that had none can keep that of its machine.
  const isFree = own === undefined || (had === 0 && given === stored.version)
  if (had !== given && !(isFree && (part.machine as Part).upgrade === undefined)) {
    const effect = had > given ? 'run twice' : 'be skipped'
    return `had its version ${had} at version ${stored.version} of its machine, but this code gives it version ${given} there, so an upgrade would ${effect}`
  }
  // A part that lacked `since` may still get one.
  if (own === undefined || own.since === 0 || part.since <= stored.version) return undefined
  return `began with version ${own.since} of its machine, but this code lets it begin with version ${part.since}, so its commands would fail`
}

/** A part with a version has gone elsewhere, so names prove nothing. The replay and the restore judge such a release. */
function isRearranged(parts: readonly NumberedPart[], stored: PartVersions): boolean {
  const main = parts.find(({ isMain }) => isMain)
  if (stored.parts === undefined) return main === undefined
  const kept = parts.map((part) => storedOf(part, stored))
  const inMain = (main && numberedParts(main.machine)) ?? []
  const hasMoved = ({ name, version }: PartVersion) =>
    version > 0 || inMain.some((it) => it.name === name)
  return stored.parts.some((it) => !kept.includes(it) && hasMoved(it))
}

function remedyFor(
  parts: readonly NumberedPart[],
  history: readonly PartVersions[],
  path: readonly string[],
): string {
  const since: Record<string, number> = {}
  const upgrades: Record<string, readonly number[]> = {}
  for (const part of parts) {
    const { version = 0 } = storedOf(part, history.at(-1)!) ?? {}
    if (version > part.upgrades.length)
      return `Start this server with code that has version ${version} of "${part.name}"`
    const right = rightTimeline(part, history)
    if (right.since > 0 || part.since > 0) since[part.name] = right.since
    if (right.upgrades.length > 0) upgrades[part.name] = right.upgrades
  }
  const options = Object.entries({ since, upgrades }).filter(([, it]) => Object.keys(it).length > 0)
  const place = path.length === 0 ? 'combine()' : `the combine() of "${path.join('.')}"`
  return `In ${place}, write ${lineOf(Object.fromEntries(options))}`
}

/** Each change keeps the number with which it was first stored. The others come after the stored versions. */
function rightTimeline(part: NumberedPart, history: readonly PartVersions[]): Timeline {
  const owns = history.map((stored) => storedOf(part, stored))
  if (owns.at(-1) && !history.some((stored) => problemOf(part, stored))) return part
  const next = history.at(-1)!.version + 1
  const upgrades = part.upgrades.map((at, i) => {
    const first = owns.findIndex((own) => own !== undefined && own.version > i)
    if (first < 0) return Math.max(at, next)
    return Math.max(owns[first]!.upgrades[i] ?? i + 1, (history[first - 1]?.version ?? 0) + 1)
  })
  const since = owns.find(Boolean)?.since ?? (part.since && Math.max(part.since, next))
  return { since, upgrades }
}
