import type { Mutant } from './mutant.ts'

const TABLE = { spec: 'spec/adapters/client/allow.spec.ts' }
const CHECKS = { spec: 'spec/adapters/client/allow.checks.spec.ts' }
const SESSIONS = { spec: 'spec/adapters/client/allow.sessions.spec.ts' }
const WAYS = { spec: 'spec/node/machines/facts/ways.slow.spec.ts' }

const serve = (name: string): string => `adapters/client/serve/${name}.ts`

/** Defects in the four laws by which a client gets only what it was allowed. */
export const clients: readonly Mutant[] = [
  {
    name: 'client-1-any-owner',
    known: [],
    defect: 'A client may use the session of another.',
    file: serve('clientSessions'),
    find: 'if (owner === this.#owner) return undefined',
    replace: 'if (owner !== undefined) return undefined',
    setting: SESSIONS,
  },
  {
    name: 'client-1-server-session-unmarked',
    known: [],
    defect: 'The session of `apply` passes for that of an old client.',
    file: 'node/calls/proposals/ordering.ts',
    find: 'encodeOwner(SERVER_OWNER)',
    replace: "encodeOwner('')",
    setting: TABLE,
  },
  {
    name: 'client-1-database-forgets-owner',
    known: [],
    defect: 'A session has no owner after a restart from a database.',
    file: 'node/machines/durable/requestIdRanges.ts',
    find: 'readOwner(bytes, start, end)',
    replace: "''",
    setting: WAYS,
  },
  {
    name: 'client-1-no-read',
    known: [],
    defect: 'A server that is behind refuses the session of its owner.',
    file: serve('clientSessions'),
    find: 'this.#compareAfterRead(session)',
    replace: 'this.#compare(session)',
    setting: SESSIONS,
  },
  {
    name: 'client-2-unnamed-is-open',
    known: [],
    defect: 'A kind of request that `allow` does not name is allowed.',
    file: serve('checks'),
    find: 'return notNamed(name)',
    replace: 'return undefined',
    setting: TABLE,
  },
  {
    name: 'client-2-error-is-quoted',
    known: [],
    defect: 'A client gets the message of what a check has thrown.',
    file: serve('checks'),
    find: '${failure}: see the log of the server',
    replace: '${failure}${details}',
    setting: TABLE,
  },
  {
    name: 'client-2-result-has-topics',
    known: [],
    defect: 'A result of coordination has the events of topics.',
    file: serve('reply'),
    find: 'this.#isCoordination ? withoutTopics(result) : result',
    replace: 'result',
    setting: TABLE,
  },
  {
    name: 'client-2-first-command-vouches',
    known: [],
    defect: 'The command that opens a session lets any other one pass.',
    file: serve('permissions'),
    find: ' && Buffer.compare(first.bytes, bytes) === 0',
    replace: '',
    setting: CHECKS,
  },
  {
    name: 'client-3-session-before-check',
    known: [],
    defect: 'A refused command opens a session.',
    file: serve('permissions'),
    find: "request.type === 'session' ||",
    replace: "request.type.startsWith('session') ||",
    setting: TABLE,
  },
  {
    name: 'client-3-sessions-unlimited',
    known: [],
    defect: 'One connection opens any number of sessions at once.',
    file: serve('clientSessions'),
    find: 'this.#opened.length + this.#opening >=',
    replace: 'this.#opened.length >=',
    setting: CHECKS,
  },
  {
    name: 'client-4-rejection-unhandled',
    known: [],
    defect: 'Nobody handles the rejection of an async check.',
    file: serve('checks'),
    find: '.catch((error: unknown) => this.#threw(name, error))',
    replace: '',
    setting: TABLE,
  },
  {
    name: 'client-4-order-of-checks',
    known: [],
    defect: 'A command whose check ends at once overtakes those that wait.',
    file: serve('waitingRequests'),
    find: 'return row.keepsOrder && this.#inOrder.length > 0',
    replace: 'return false',
    setting: CHECKS,
  },
  {
    name: 'client-4-order-after-refusal',
    known: [],
    defect: 'Commands that wait for checks overtake one that the client has to send again.',
    file: serve('clientHandler'),
    find: 'if (!this.#breakOrder(error)) return',
    replace: 'if (!this.#breakOrder(error) || id >= 0) return',
    setting: CHECKS,
  },
]
