import type { Request, Response } from '../observation.ts'

/**
 * An operation of a client. Times are of any clock or counter that never goes back. An operation that is
 * invoked at the instant when another one returns overlaps with it.
 */
export interface Operation {
  readonly client: number
  readonly request: Request
  readonly invoked: number
  /** `undefined` if there was no response. */
  readonly returned: number | undefined
  readonly response: Response
}
