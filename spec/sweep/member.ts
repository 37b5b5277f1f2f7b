import type { ObservableInput } from 'rxjs'
import type { OwnerName } from './owners.ts'
import type { Host, World } from './world/world.ts'

export type Handler = (value: unknown) => unknown

/**
 * - `view`: emits the present value, and then changes.
 * - `events`: emits what happens.
 * - `service`: runs a handler again and again.
 * - `call`: a cold Observable that ends by itself.
 * - `promise`: a call that returns a promise.
 * - `local`: returns or throws at once, and needs no running node.
 */
export type Kind = 'view' | 'events' | 'service' | 'call' | 'promise' | 'local'

/** How to use a public member, and what the manual says about it. */
export interface MemberRow {
  readonly kind: Kind
  /** All arguments before the options, also optional ones. Default: none. */
  readonly args?: (world: World, handle: Handler) => unknown[]
  /** Set if options follow the arguments. */
  readonly options?: object
  /** Makes a stream of what the member returns. Default: that value itself. */
  readonly use?: (returned: never, world: World, handle: Handler) => ObservableInput<unknown>
  /** Default: those of its owner. */
  readonly hosts?: readonly Host[]
  /** Runs while the cluster is still healthy. */
  readonly prepare?: (world: World) => Promise<unknown>
  /** Gives the member something to emit. Default: a stream gets a command. */
  readonly drive?: (world: World) => unknown
  /** The part of a view's value that two subscribers must agree on. Default: all of it. */
  readonly essence?: (value: never) => unknown
  readonly takesSignal?: boolean
  /** One call of its handler ends before the next begins. */
  readonly isSerial?: boolean
  /** A call from inside its handler waits for that handler. */
  readonly isExclusive?: boolean
  /** A stop waits for its running handler. */
  readonly holdsStop?: boolean
  /** Has no timeout. */
  readonly waits?: boolean
  /** Its values belong to the node: callers must not change them. */
  readonly isBorrowed?: boolean
  /** Errors with `ConfigError` for a durable machine. */
  readonly needsReducer?: boolean
  /** Emits once a second, and to only one of its subscribers. */
  readonly isScheduled?: boolean
  /** A view that completes by itself. */
  readonly isFinite?: boolean
  /** Stops its host. */
  readonly stops?: boolean
  /** What it returns works with `for await`. */
  readonly isIterable?: boolean
}

export interface Member extends MemberRow {
  /** Such as `node.apply`. Words after a space tell several rows of one key apart. */
  readonly name: string
  readonly owner: OwnerName
  readonly key: string
  readonly hosts: readonly Host[]
}

export const isMethod = ({ key }: Member): boolean => !key.endsWith('$')
export const isObservable = ({ kind }: Member): boolean => kind !== 'promise' && kind !== 'local'

/** Whether it answers once, and ends by itself. */
export const isCall = (member: Member): boolean => member.kind === 'call' || !isObservable(member)
