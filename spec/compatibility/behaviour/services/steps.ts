// The steps of a program whose machine has jobs. Its `on` is a server, or `page` for its one client.

export type User = 'ann' | 'bob'

/** What the page shows at a login. A `fresh JWT` is signed anew for each call of `token`. */
export type Proof = 'opaque token' | 'JWT' | 'fresh JWT' | 'cookie'

export type ServiceStep = Work | AddJobs | Note | Look | Login | Link | Lead | Expire | Transfer

/** Records whether each item ends over a second after the step. Only a step that no fault delays has this. */
interface Timed {
  readonly isTimed?: boolean
}

export interface Work {
  readonly do: 'work'
  readonly on: string
  readonly concurrency: number
  readonly takes: number
  /** The worker is built at once, and subscribed to after so many ms. */
  readonly after?: number
}

export interface AddJobs extends Timed {
  readonly do: 'addJobs'
  readonly on: string
  readonly via: 'add' | 'enqueue'
  /** For each job, how many of its two attempts throw. */
  readonly failures: readonly number[]
  readonly key?: string
}

/** Writes notes, which the server's check signs with the user. It refuses a `forbidden` one. */
export interface Note extends Timed {
  readonly do: 'note'
  readonly on: string
  readonly via: 'await' | 'apply' | 'operator'
  readonly texts: readonly ('allowed' | 'forbidden' | 'throws')[]
}

/** Asks for the notes of the user. */
export interface Look extends Timed {
  readonly do: 'look'
  readonly on: string
  readonly via: 'read' | 'liveQuery'
}

/** Stores a new token or cookie, as another tab would. */
export interface Login {
  readonly do: 'login'
  readonly user: User | 'nobody'
  readonly endsFormer: boolean
}

/** A page that is `blocked` receives nothing for two seconds. */
export interface Link {
  readonly do: 'offline' | 'online' | 'blocked' | 'reconnect'
}

/** Runs work in `whileLeader`. A `click` is a `hot()` of the user's own, with this letter. */
export interface Lead {
  readonly do: 'lead'
  readonly on: string
  readonly via: 'the operator propose' | 'node.propose' | 'click a' | 'click x'
}

/** Stores rows with one deadline, which `proposeWhenDue` on every server removes one by one. */
export interface Expire {
  readonly do: 'expire'
  readonly source: 'select' | 'shared select'
  readonly rows: number
  readonly after: number
}

export interface Transfer {
  readonly do: 'transfer'
}
