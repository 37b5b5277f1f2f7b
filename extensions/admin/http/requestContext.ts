import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Right } from '../access/rights.ts'
import type { Body } from './body.ts'

export interface RequestContext {
  readonly request: IncomingMessage
  readonly response: ServerResponse
  /** Path and query, not decoded. */
  readonly url: string
  /** Path after `/kv/` or `/members/`, not decoded. */
  readonly rest: string
  readonly params: URLSearchParams
  readonly body: Body
  /** Rights of the client. `undefined` if the request needs none. */
  readonly right: Right | undefined
}
