import {
  findMismatch,
  firstOther,
  isHashed,
  pathOf,
  type Manifest,
  type PartManifest,
} from '../../../lib/protocol/comparison/state/manifest.ts'

export type Comparison = { readonly differs: string } | { readonly unverified: readonly string[] }

/** Compares the state of a replay with the one that the cluster had. What neither hash covers is unverified. */
export function compare(own: Manifest, stored: Manifest): Comparison {
  const [component] = firstOther(own.components, stored.components) ?? []
  if (component !== undefined) return { differs: placeOf(component, own) }
  const mismatch = findMismatch(own, stored)
  if (mismatch?.isCertain) return { differs: mismatch.where }
  const inBoth = new Set(stored.components.map(([name]) => name))
  const shared = own.components.map(([name]) => name).filter((name) => inBoth.has(name))
  if (own.parts.length === 0) return { unverified: shared.length > 0 ? [] : ['the database'] }
  const isSummed = ({ name }: PartManifest): boolean => shared.includes(`fingerprint:${name}`)
  const parts = [...own.parts, ...stored.parts].filter((part) => !isSummed(part))
  const unhashed = parts.flatMap(({ name, fields }) =>
    fields.filter((it) => !isHashed(it) && !it.isUntouched).map((it) => pathOf(name, it)),
  )
  const inShape =
    parts.some(({ hooks }) => hooks !== undefined) && !hasSameHashes(own, stored, isSummed)
  return {
    unverified: [...new Set([...unhashed, ...(inShape ? [mismatch?.where ?? 'state'] : [])])],
  }
}

/** With `restore`, equal data can have two shapes. So other hashes prove nothing there, and verify nothing. */
function hasSameHashes(own: Manifest, stored: Manifest, skips: (part: PartManifest) => boolean) {
  const hashesOf = ({ parts }: Manifest): string[] =>
    parts
      .filter((part) => part.hooks !== undefined && !skips(part))
      .flatMap(({ name, fields }) =>
        fields.filter((it) => !it.isUntouched).map((it) => `${name} ${it.name} ${it.hash}`),
      )
      .sort()
  return hashesOf(own).join() === hashesOf(stored).join()
}

/** A component is named `KIND:PART` or `KIND:PART:FIELD`. */
function placeOf(component: string, { parts }: Manifest): string {
  if (parts.length === 0) return 'the database'
  const [, name = '', ...field] = component.split(':')
  const fields = parts.find((part) => part.name === name)?.fields
  const declared = fields?.find((it) => it.name === field.join(':'))
  return pathOf(name, declared)
}
