import type { Bookmarked, Described, Levelled, Storage } from '../types/adapterTypes.ts'
import type { Draft } from './draft.ts'

/** What an adapter can do beside its stream. */
export type Abilities = Bookmarked & Described & Levelled

/** Travels on a storage's event `restored`, and on a transport's notice `listening`. */
export interface Offer extends Abilities {
  /** The operator that has made the offer, if its data outlives the process. */
  readonly durable?: Storage
  /** Makes a durable storage answer `DRAFT_READER` from now on. */
  readonly keepDraft?: () => Draft
}

// A value of its own would reach the `default` of users' switches. A spread copies a symbol, and serializers skip it.
const OFFER: unique symbol = /* @__PURE__ */ Symbol.for('rxraft.offer')

/** Copies an event, and adds the offer. Neither an assertion of equality nor a spread sees a hidden one. */
export const withOffer = <T extends object>(event: T, offer: Offer, isHidden = false): T =>
  Object.defineProperty({ ...event }, OFFER, { value: offer, enumerable: !isHidden })

export const offerIn = (event: object): Offer | undefined => (event as { [OFFER]?: Offer })[OFFER]

export function withoutOffer<T extends object>(event: T): T {
  const copy = { ...event }
  Reflect.deleteProperty(copy, OFFER)
  return copy
}
