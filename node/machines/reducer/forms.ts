import {
  findOtherInitial,
  firstOther,
  otherFields,
  isHashed,
  pathOf,
  type Manifest,
  type PartManifest,
} from '../../../lib/protocol/comparison/state/manifest.ts'
import { prototypeOf } from '../../../lib/protocol/support/values.ts'
import { copyState } from '../../../lib/support/copyState.ts'
import type { StoredVersions } from '../common/storedVersions.ts'
import { manifestForSnapshot } from '../manifests/manifests.ts'
import { hasSameData } from '../manifests/hashData.ts'
import { fieldsOf, isRecord, partsIn, type Fields, type Leaf } from '../manifests/leaves.ts'
import { alignIndexes, declaredIndexes, type DeclaredIndexes } from './indexes.ts'
import type { Origins } from './origins.ts'

// Other code may restore a snapshot than has taken it. It must get the state that its own replay of the log would give.

/** What a snapshot or a backup says about its state, and about the code that had it: do not rename the fields. */
export interface Form extends Manifest {
  readonly declared: readonly Declared[]
  /** Only from a backup: most have no facts, and even a restore by 0.6 keeps the form. */
  readonly partVersions?: StoredVersions | undefined
}

/** What the `initial` of a part has. */
interface Declared {
  readonly name: string
  readonly fields: readonly string[]
  readonly indexes: DeclaredIndexes
}

/** The machine in the shape of the version in force, and its state. */
type Whole = Omit<Leaf, 'name'>

export function formOf({ machine, state }: Whole, origins: Origins): Form {
  const manifest = manifestForSnapshot(machine, state)
  const declared = manifest.parts.map(({ name }) => ({
    name,
    fields: declaredFields(origins.first(name)),
    indexes: declaredIndexes(origins.withTables(name, state)),
  }))
  return { ...manifest, declared }
}

const declaredFields = (initial: unknown): readonly string[] =>
  fieldsOf(initial).flatMap(([name]) => name || [])

export const partIn = (form: Form | undefined, name: string): PartManifest | undefined =>
  form?.parts.find((part) => part.name === name)

/** Returns where the restored state differs from the one that the snapshot was taken of. */
function findLoss(restored: Manifest, form: Form): string | undefined {
  const [found] = restored.parts.flatMap(({ name, fields, pieces }) => {
    const written = partIn(form, name)
    if (written === undefined) return []
    // A fingerprint leaves out what `restore` may drop, such as a cache. But it may have changed with the code.
    const [own, other] = [restored, form].map(({ components }) =>
      components.filter(([key]) => key === `fingerprint:${name}`),
    )
    const isSummed = own!.length + other!.length === 2
    const hasOtherSum = firstOther(own!, other!) !== undefined
    const hasOtherPieces = Boolean(pieces && written.pieces) && pieces !== written.pieces
    // A snapshot of 0.5 does not say which fields have an inner shape.
    const before = written.fields.map((it) => ({
      hasShape: fields.some((own) => own.name === it.name && own.hasShape),
      ...it,
    }))
    const [pair] = otherFields(fields, before, hasOtherPieces || hasOtherSum)
    const field = pair?.[0] ?? pair?.[1]
    const isLost = isSummed ? hasOtherSum && (field ?? !fields.every(isHashed)) : field
    return isLost ? [pathOf(name, field)] : []
  })
  return found
}

interface Fitting {
  readonly form: Form | undefined
  readonly origins: Origins
  readonly whole: unknown
  readonly refuse: (reason: string) => never
  readonly warn: (message: string) => void
}

/** Checks a restored state, and returns it with the fields and indexes that this code declares. */
export function checkRestored(
  { machine, state }: Whole,
  fitting: Omit<Fitting, 'whole'>,
): Generator<void, unknown> {
  const { form } = fitting
  const restored = form && manifestForSnapshot(machine, state)
  const loss = restored && findLoss(restored, form)
  const changed = restored && findOtherInitial(restored, form)
  if (changed !== undefined)
    fitting.warn(
      `the snapshot was taken with another \`initial\` for ${changed}, and keeps its own value, so a server without a snapshot would differ: put the earlier value back into \`initial\`, as a constant`,
    )
  // `restore` may rightly build another shape, so the node goes on.
  if (loss !== undefined)
    fitting.warn(
      `the restored snapshot differs from the state that it was taken of, in ${loss}: \`snapshot\` or \`restore\` loses or changes data. If that is intended, as for a cache, give the machine a \`fingerprint\` of the data that counts`,
    )
  return fitToCode({ name: '', machine, state }, { ...fitting, whole: state })
}

function* fitToCode(leaf: Leaf, fitting: Fitting): Generator<void, unknown> {
  const parts = partsIn(leaf)
  if (parts === undefined) {
    const { form, origins, whole } = fitting
    const before = form?.declared.find(({ name }) => name === leaf.name)
    const now = declaredIndexes(origins.withTables(leaf.name, whole))
    return yield* alignIndexes(fitFields(leaf, before, fitting), now, before?.indexes)
  }
  let states = leaf.state as Fields
  for (const [key, part] of parts) {
    const state = yield* fitToCode(part, fitting)
    if (state !== part.state) states = { ...states, [key]: state }
  }
  return states
}

/** A machine with `restore` begins with `initial` by itself. */
function fitFields(
  { name, machine, state }: Leaf,
  before: Declared | undefined,
  { form, origins, refuse, warn }: Fitting,
): unknown {
  const initial = origins.first(name)
  if (machine.restore !== undefined || !isRecord(state) || !isRecord(initial)) return state
  const pathTo = (field: string): string => pathOf(name, { name: field, isDeclared: true })
  const lacking = declaredFields(initial).filter(
    (field) =>
      !Object.hasOwn(state, field) &&
      !before?.fields.includes(field) &&
      // An upgrade may have changed or removed it.
      hasSameData(initial[field], (Object(origins.inForce(name)) as Fields)[field]),
  )
  if (before === undefined) {
    // A command may have deleted the field.
    if (lacking.length > 0)
      warn(
        `the snapshot lacks ${pathTo(lacking[0]!)}, and is too old to say whether \`initial\` had it: if that field is new, go back, call node.promises.snapshot() on each server, and deploy again`,
      )
    return state
  }
  const removed = partIn(form, name)!.fields.filter(
    (field) => before.fields.includes(field.name) && initial[field.name] === undefined,
  )
  const used = removed.find(({ isUntouched }) => isUntouched !== true)
  if (used !== undefined && lacking.length > 0)
    refuse(
      `it has data in ${pathTo(used.name)}, and \`initial\` has ${pathTo(lacking[0]!)} in its place`,
    )
  const unused = removed.filter(({ isUntouched }) => isUntouched === true).map((it) => it.name)
  if (lacking.length + unused.length === 0) return state
  const fitted: Fields = Object.fromEntries([
    ...Object.entries(state).filter(([field]) => !unused.includes(field)),
    ...lacking.map((field) => [field, copyState(initial[field])] as const),
  ])
  return Object.setPrototypeOf(fitted, prototypeOf(state))
}
