import { commandsIn, type Batch, type Envelope, type State, type Step } from 'rxraft'
import { linksAt, slowAt, type IsOpen } from './faults.ts'
import { latest } from './marbles.ts'
import type { Run, ServerRun } from './run.ts'

export interface Entry {
  readonly index: number
  readonly term: number
  readonly kind: 'command' | 'members' | 'empty'
  readonly command?: string
}

export interface LogEntry extends Entry {
  readonly progress: 'committed' | 'saved' | 'unsaved'
}

/** A server at the end of a column. */
export interface Server {
  readonly id: string
  readonly isUp: boolean
  readonly isSlow: boolean
  /** The last state before a crash, while the server is down. */
  readonly state: State
  readonly log: readonly LogEntry[]
}

export interface Flight extends Envelope {
  readonly isLost: boolean
}

/** The cluster at the end of a column. */
export interface Moment {
  readonly at: number
  readonly servers: readonly Server[]
  /** Two can lead for a while. The one with the highest term comes first. */
  readonly leaders: readonly Server[]
  readonly isOpen: IsOpen
  /** Messages that have left in this column, and arrive in the next one. */
  readonly flights: readonly Flight[]
}

export function momentOf({ scenario, servers: runs }: Run, at: number): Moment {
  const slow = slowAt(scenario, at)
  const servers = runs.map((server) => serverAt(server, at, slow.includes(server.id)))
  const passes = ({ from, to }: Envelope, time: number) =>
    linksAt(scenario, time)(from, to) && runs.some((it) => it.id === to && isUpAt(it, time))
  const flights = runs
    .flatMap((server) => stepsAt(server, at).flatMap(({ send }) => send))
    .filter(({ from, to }) => from !== to)
    .map((sent) => ({ ...sent, isLost: !passes(sent, at) || !passes(sent, at + 1) }))
  const leaders = servers
    .filter(({ isUp, state }) => isUp && state.role.type === 'leader')
    .sort((a, b) => b.state.term - a.state.term)
  return { at, servers, leaders, isOpen: linksAt(scenario, at), flights }
}

export const isUpAt = ({ running }: ServerRun, at: number): boolean =>
  latest(running, at)?.value === true

const stepsAt = ({ steps }: ServerRun, at: number): Step[] =>
  steps.filter((step) => step.at === at).map(({ value }) => value)

export function entriesIn(batch: Batch, codec: ServerRun['codec']): Entry[] {
  const commands = commandsIn(batch, codec)
  return Array.from({ length: batch.count }, (_, i): Entry => {
    const position = { index: batch.index + i, term: batch.term }
    const found = commands.find(({ index }) => index === position.index)
    if (found) return { ...position, kind: 'command', command: String(found.command) }
    return { ...position, kind: batch.kind === 'members' ? 'members' : 'empty' }
  })
}

function serverAt(server: ServerRun, at: number, isSlow: boolean): Server {
  const steps = server.steps.filter((step) => step.at <= at).map(({ value }) => value)
  // Each server makes its first step before any marble takes effect.
  const { state } = steps.at(-1)!
  const saves = steps.flatMap(({ save }) => save ?? [])
  const pending = saves.slice(saves.length - state.pendingSaves.length)
  const unsaved = Math.min(...pending.flatMap(({ batches }) => batches.map(({ index }) => index)))
  const progressOf = ({ index }: Entry): LogEntry['progress'] =>
    index >= unsaved ? 'unsaved' : index <= state.commitIndex ? 'committed' : 'saved'
  const isUp = isUpAt(server, at)
  const log = state.log.batches
    .slice(0, state.log.length)
    .flatMap((batch) => entriesIn(batch, server.codec))
    .map((entry) => ({ ...entry, progress: progressOf(entry) }))
    .filter(({ progress }) => isUp || progress !== 'unsaved')
  return { id: server.id, isUp, isSlow, state, log }
}
