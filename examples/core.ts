// Three servers, driven by hand: no clock, no socket, no stream. Run it with `npx tsx examples/core.ts`.
import {
  decodeEnvelope,
  encodeEnvelope,
  initialState,
  lastIndexOf,
  nextTimeout,
  pack,
  reduce,
  unpack,
  type Event,
  type State,
} from 'rxraft/core'

interface Server {
  state: State
  readonly inbox: Event[]
  readonly words: string[]
}

const members = ['a', 'b', 'c']
const servers = new Map<string, Server>()
let now = 0

for (const id of members) {
  // A fixed `random` makes every run the same. Leave it out in a real cluster.
  const state = initialState({ id, members, random: () => 0.5 })
  const emptyDisk: Event = { type: 'restored', at: now, term: 0, vote: undefined, batches: [] }
  servers.set(id, { state, inbox: [emptyDisk], words: [] })
}

/** Gives a server its events, and carries out the step. */
function turn(server: Server): void {
  const { inbox, words } = server
  const timeout = nextTimeout(server.state, now)
  if (timeout?.at === now) inbox.push(timeout)
  const { state, save, send, committed } = reduce(server.state, inbox.splice(0))
  server.state = state

  // A real server reports this only once the save is on its disk.
  if (save) inbox.push({ type: 'saved', at: now, sequence: save.sequence, term: save.term })

  for (const bytes of send.map(encodeEnvelope)) {
    const envelope = decodeEnvelope(bytes)
    if ('reason' in envelope) throw new Error(envelope.reason)
    servers.get(envelope.to)?.inbox.push({ type: 'received', at: now, envelope })
  }

  for (const batch of committed) {
    const commands = batch.kind === 'command' ? unpack(batch) : []
    words.push(...commands.map((bytes) => new TextDecoder().decode(bytes)))
    inbox.push({ type: 'applied', at: now, index: lastIndexOf(batch), batches: [] })
  }
}

function runUntil(isDone: () => boolean): void {
  for (; !isDone(); now++) servers.forEach(turn)
}

const findLeader = () => [...servers.values()].find(({ state }) => state.role.type === 'leader')

/** Waits for a leader, and has all servers apply a word. Returns the id of the leader. */
function replicate(word: string, ticket: number): string {
  runUntil(() => findLeader() !== undefined)
  const { state, inbox } = findLeader()!
  console.log(`${state.config.id} leads in term ${state.term}`)
  const bytes = pack([new TextEncoder().encode(word)])
  inbox.push({ type: 'proposed', at: now, ticket, kind: 'command', count: 1, bytes })
  runUntil(() => [...servers.values()].every(({ words }) => words.includes(word)))
  return state.config.id
}

const first = replicate('hello', 1)
console.log(`${first} crashes`)
servers.delete(first)
replicate('world', 2)
for (const [id, { words }] of servers) console.log(`${id} has applied: ${words.join(' ')}`)
