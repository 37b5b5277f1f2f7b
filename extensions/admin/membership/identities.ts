import type { Identity } from 'rxraft'

/** Identity of the cluster. `undefined` until the members have agreed on it. */
export const confirmedId = ({ id, isConfirmed }: Identity): string | undefined =>
  isConfirmed ? id : undefined

/** First digits of an identity, for messages. */
export const shortIdentity = (identity: string | undefined): string =>
  identity === undefined ? 'without an identity' : `${identity.slice(0, 8)}…`
