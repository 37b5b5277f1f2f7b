import { createHash, randomBytes } from 'node:crypto'

/** Lets secret scanners find tokens in places where they should not be. */
const PREFIX = 'rxraft_'

/** Creates a random token of 256 bits. */
export const createToken = (): string => `${PREFIX}${randomBytes(32).toString('base64url')}`

/** Hash for the access file. Nobody can compute the token from it. */
export const hashToken = (token: string): Buffer => createHash('sha256').update(token).digest()
