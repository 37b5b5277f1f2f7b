// Servers of different releases compare these components, so they are a format.
import type { Component } from '../../../lib/protocol/comparison/state/manifest.ts'
import { fnv1a } from '../../../lib/protocol/support/fnv1a.ts'
import { sumsIn } from '../../../lib/table/fingerprint.ts'
import { usesTables } from '../../../lib/table/tree.ts'
import { fieldsOf, partsIn, type Composed, type Leaf } from './leaves.ts'

/** A registered symbol, so that each copy of the package knows the fingerprints of the others. */
const DERIVED = /* @__PURE__ */ Symbol.for('rxraft.derivedFingerprint')

/** Marks a fingerprint that only servers of release 0.4 compare: a placeholder, or one that joins those of the parts. */
export const derived = <F extends object>(fingerprint: F): F =>
  Object.assign(fingerprint, { [DERIVED]: true })

export const hasOwnFingerprint = ({ fingerprint }: { readonly fingerprint?: object }): boolean =>
  fingerprint !== undefined && !(DERIVED in fingerprint)

/** The fingerprint of each part, and the hash of the tables in each of its fields. It reads no rows. */
export function componentsOf(machine: Composed, state: unknown, name = ''): readonly Component[] {
  const whole = { name, machine, state }
  const parts = partsIn(whole)
  const own: Component[] = hasOwnFingerprint(machine)
    ? [[`${parts ? 'whole' : 'fingerprint'}:${name}`, String(machine.fingerprint!(state))]]
    : []
  const inner = parts
    ? [...parts.values()].flatMap((part) => componentsOf(part.machine, part.state, part.name))
    : ofTables(whole)
  return [...own, ...inner]
}

/** The state of a machine with `restore` may hold what differs between servers, such as a cache. */
function ofTables({ name, machine, state }: Leaf): readonly Component[] {
  if (machine.restore !== undefined || !usesTables()) return []
  return fieldsOf(state).flatMap(([field, value]): Component[] => {
    const sums = sumsIn(value).map(({ dataSum }) => dataSum)
    // An empty table equals an absent one. A plain sum would miss a row that is in the wrong table.
    const hash = sums.reduce((all, sum) => (sum === 0 ? all : (all + fnv1a(String(sum))) >>> 0), 0)
    return sums.length === 0 ? [] : [[`tables:${name}:${field}`, String(hash)]]
  })
}
