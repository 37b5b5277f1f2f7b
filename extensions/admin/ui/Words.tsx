import type { Sentence } from '../overview/view.ts'

/** A sentence with its strong parts. */
export function Words({ of }: { readonly of: Sentence }) {
  return <>{of.map((part) => (typeof part === 'string' ? part : <strong>{part.strong}</strong>))}</>
}
