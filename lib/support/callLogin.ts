// A client binds a command to the login at its call. The operator `propose` and coordination call the client later than
// the application calls them, so they ask for the login first.
import type { Subscription } from 'rxjs'

/** The key of a call's login in its options, and of the `LoginSource` in a client's boundary. */
export const LOGIN: unique symbol = Symbol.for('rxraft.login')

/** The login of a worker's own commands. They belong to no user, and go on with each login, as reads do. */
export const ANY_LOGIN = 'any'

export type CallLogin = object | typeof ANY_LOGIN

/** A stream or a batch whose next commands need their login. */
export interface LoginHolder extends Pick<Subscription, 'add'> {
  /** Submits what it can, because the login is about to change. */
  readonly flush?: () => void
}

/** The client does not leave the login on a mere suspicion until `holder` ends. */
export type LoginSource = (holder?: LoginHolder) => object

/** Returns the login of a command that is made now. A node and a mock have none. */
export const presentLogin = (
  boundary: object | undefined,
  holder?: LoginHolder,
): object | undefined => (boundary as { [LOGIN]?: LoginSource } | undefined)?.[LOGIN]?.(holder)
