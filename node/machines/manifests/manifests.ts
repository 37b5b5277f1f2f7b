// Servers of different releases compare these manifests, so they are a format.
import { hasInnerShape, needsPieces } from '../reducer/innerShapes.ts'
import {
  ABSENT,
  type Manifest,
  type FieldManifest,
  type PartManifest,
} from '../../../lib/protocol/comparison/state/manifest.ts'
import { fnv1a } from '../../../lib/protocol/support/fnv1a.ts'
import { isTable } from '../../../lib/protocol/support/tableMark.ts'
import { isInstance } from '../../../lib/protocol/support/values.ts'
import { componentsOf, hasOwnFingerprint } from './components.ts'
import { atOnce, hashData, hasSameData, type Budget } from './hashData.ts'
import { fieldsOf, isRecord, leavesOf, type Composed, type Leaf } from './leaves.ts'

/** About a million values. Of a larger field, a manifest has only the size. */
const STEPS_OF_START = 1024

/** A snapshot takes its manifest without a pause, because a machine may change its state in place. */
const STEPS_OF_SNAPSHOT = 32

/** An archive takes one every second. */
const STEPS_OF_ARCHIVE = 8

/** A part with `fingerprint` and `restore` has said what counts of its state. */
const summed = (leaf: Leaf): Source | undefined =>
  hasOwnFingerprint(leaf.machine) && leaf.machine.restore !== undefined
    ? { ...leaf, isSummed: true }
    : undefined

/** For a server that starts. */
export function manifestForStart(machine: Composed, state: unknown): Generator<void, Manifest> {
  const leaves = leavesOf(machine, state).map((leaf) => summed(leaf) ?? withPieces(leaf))
  const head = { components: tryComponents(machine, state), partNames: partNamesOf(machine) }
  return manifestOf(leaves, { steps: STEPS_OF_START }, head)
}

const partNamesOf = ({ parts = {}, main }: Composed): readonly string[] =>
  Object.entries(parts).flatMap(([name, part]) => (name === main ? partNamesOf(part) : name))

export const manifestForStop = (machine: Composed, state: unknown): Generator<void, Manifest> =>
  manifestOf(leavesOf(machine, state).map(withPieces), { steps: STEPS_OF_START })

export const manifestForVerify = (machine: Composed, state: unknown): Generator<void, Manifest> =>
  manifestOf(leavesOf(machine, state).map(withPieces), { steps: Infinity, readsRows: true })

/** Only the pieces of a part with an inner shape can show that its `restore` loses data. */
export function manifestForSnapshot(machine: Composed, state: unknown): Manifest {
  const leaves = leavesOf(machine, state).map((leaf) =>
    needsPieces(leaf) ? withPieces(leaf) : leaf,
  )
  const head = { components: tryComponents(machine, state) }
  return atOnce(manifestOf(leaves, { steps: STEPS_OF_SNAPSHOT }, head))
}

/** It has no pieces, because `snapshot` may copy the whole state. */
export function manifestForArchive(machine: Composed, state: unknown): Manifest {
  const leaves = leavesOf(machine, state).map((leaf) => summed(leaf) ?? leaf)
  const head = { components: tryComponents(machine, state) }
  return atOnce(manifestOf(leaves, { steps: STEPS_OF_ARCHIVE }, head))
}

interface Source extends Leaf {
  readonly pieces?: Iterable<unknown>
  readonly isSummed?: boolean
}

/** Calls `snapshot` at once, so that the pieces of all parts show the same entry. */
function withPieces(leaf: Leaf): Source {
  const pieces = leaf.machine.snapshot?.(leaf.state)
  return pieces !== undefined && Symbol.iterator in pieces ? { ...leaf, pieces } : leaf
}

function* manifestOf(
  sources: readonly Source[],
  budget: Budget,
  head: Omit<Manifest, 'parts'> = { components: [] },
): Generator<void, Manifest> {
  const parts: PartManifest[] = []
  for (const source of sources) parts.push(yield* manifestOfPart(source, { ...budget }))
  return { ...head, parts }
}

function* manifestOfPart(source: Source, budget: Budget): Generator<void, PartManifest> {
  const { name, machine, state, isSummed } = source
  const initials = new Map(fieldsOf(machine.initial))
  const declared = (field: string): Pick<FieldManifest, 'isDeclared' | 'initial'> =>
    initials.has(field) ? { isDeclared: true, initial: hashOfSmall(initials.get(field)) } : {}
  const pieces = source.pieces && (yield* hashPieces(source.pieces, { ...budget }))
  const fields: FieldManifest[] = []
  for (const [field, value] of fieldsOf(state)) {
    const isUntouched =
      isEmpty(value) || (initials.has(field) && isInitial(value, initials.get(field)))
    const hash = isSummed ? undefined : yield* hashData(value, budget)
    const size = isSummed ? 0 : sizeOf(value)
    const shape = hash && machine.restore && !isUntouched && hasInnerShape(value, state)
    fields.push({
      name: field,
      size,
      hash,
      isUntouched,
      ...(shape && { hasShape: true }),
      ...declared(field),
    })
  }
  // A server that has dropped a field of `initial` differs from one that has kept it.
  const absent = [...initials.keys()]
    .filter((field) => !isSummed && fields.every((it) => it.name !== field))
    .map((field) => ({ name: field, size: 0, hash: ABSENT, isUntouched: true, ...declared(field) }))
  const hasUpgrade = machine.upgrade !== undefined
  return { name, ...hooksOf(machine), hasUpgrade, pieces, fields: [...fields, ...absent] }
}

const hashOfSmall = (value: unknown): string | undefined =>
  atOnce(hashData(value, { steps: STEPS_OF_SNAPSHOT }))

/** An error of `fingerprint` must not stop a server that has never been asked for one in this state. */
function tryComponents(machine: Composed, state: unknown): Manifest['components'] {
  try {
    return componentsOf(machine, state)
  } catch {
    return []
  }
}

/** The pieces count in any order. */
function* hashPieces(
  pieces: Iterable<unknown>,
  budget: Budget,
): Generator<void, string | undefined> {
  let [sum, count] = [0, 0]
  for (const piece of pieces) {
    const hash = yield* hashData(piece, budget)
    if (hash === undefined || budget.steps < 0) return undefined
    sum = (sum + Number(hash)) >>> 0
    if (++count % PIECES_PER_STEP > 0) continue
    budget.steps--
    yield
  }
  return String(sum)
}

/** A piece of fewer than 1,024 values takes no step by itself. */
const PIECES_PER_STEP = 16

function hooksOf({
  snapshot,
  restore,
}: {
  snapshot?: unknown
  restore?: unknown
}): Partial<PartManifest> {
  if ((snapshot ?? restore) === undefined) return {}
  const hooks = String(fnv1a([snapshot, restore].map(String).join()))
  return { hooks, hasPieces: snapshot !== undefined && restore !== undefined }
}

/** A large `initial` counts as touched. */
const isInitial = (value: unknown, initial: unknown): boolean =>
  Object.is(value, initial) ||
  (sizeOf(value) === sizeOf(initial) && hasSameData(initial, value, STEPS_OF_SNAPSHOT))

const isCollection = (value: unknown): value is { readonly size: number } =>
  isTable(value) || isInstance(value, Map) || isInstance(value, Set)

const sizeOf = (value: unknown): number =>
  isCollection(value) ? value.size : Array.isArray(value) ? value.length : 0

const isEmpty = (value: unknown): boolean =>
  isRecord(value)
    ? fieldsOf(value).length === 0
    : (isCollection(value) || Array.isArray(value)) && sizeOf(value) === 0
