// What must hold in a cell, whatever the habit. The laws are in docs/internals/laws.md.
import { inspect, isDeepStrictEqual } from 'node:util'
import { firstValueFrom, identity } from 'rxjs'
import { isRaftError } from 'rxraft'
import { brief, codeOf, OWN_ERROR, type Cell, type Seen } from './cell.ts'
import { isCall } from './member.ts'
import { openTimers, pass, uncaught, within } from './world/clock.ts'
import { listItems, put } from './world/machines.ts'

/** A stop without work to wait for ends this soon. */
const STOP_MS = 2_000

/** The default timeout of a stop, which a server that cannot commit may use up. */
const STOP_TIMEOUT_MS = 5_000

/** Longer than any timeout of a call. */
const SETTLE_MS = 25_000

const causeOf = (error: unknown): unknown => (error as Error | undefined)?.cause

const lacksReducer = ({ member, state }: Cell): boolean =>
  member.needsReducer === true && state.machine === 'sqlite'

/** A stream on a serving node emits something. */
export function checkEmits(cell: Cell, { values, error }: Seen): void {
  if (cell.isServing && !cell.state.later && values.length === 0 && error === undefined)
    cell.fault('falls silent')
}

/** A stream on a serving node stays open, and a view ends at the value that a new subscriber gets. */
export async function checkCurrent(cell: Cell, { values, end, error }: Seen): Promise<void> {
  const { kind, isFinite, essence = identity } = cell.member
  if (!cell.isServing || isCall(cell.member) || lacksReducer(cell)) return
  if (end && !isFinite) cell.fault('ends on a healthy node', error ? brief(error) : end)
  if (kind !== 'view') return
  const present = await within(1_000, firstValueFrom(cell.open()))
  const [expected, last] = [present, values.at(-1)].map((it) => it && essence(it as never))
  if (values.length === 0 || !isDeepStrictEqual(expected, last)) cell.fault('shows an old value')
}

/** All members end alike when their node stops or fails: see docs/reference/errors.md. */
export function checkEnding(cell: Cell, seen: Seen): void {
  const { member } = cell
  if (isCall(member) && seen.end === 'complete' && seen.values.length === 0)
    cell.fault('completes without an answer')
  if (endsAsPromised(cell, seen)) return
  const { error, end = 'stays open' } = seen
  cell.fault(
    'ends unlike the others',
    isRaftError(error) ? `${error.code}, outcome ${error.outcome}` : end,
  )
}

function endsAsPromised(cell: Cell, { end, error }: Seen): boolean {
  const { member, state, world } = cell
  const { cause } = world.cluster
  if (member.stops) return end === 'complete'
  if (member.kind === 'local') return true
  if (lacksReducer(cell)) return codeOf(error) === 'config'
  if (!isCall(member)) {
    if (state.outlook === 'stops') return end !== 'error'
    if (state.outlook !== 'fails' || (member.isFinite && end === 'complete')) return true
    return error === cause || causeOf(error) === cause
  }
  if (state.name.endsWith('stopped'))
    return (
      isRaftError(error) &&
      error.code === (world.client ? 'closed' : 'stopped') &&
      error.outcome === 'none'
    )
  // A call that began before the failure may have its own answer.
  if (state.outlook !== 'fails' || (state.later && error !== cause)) return true
  return codeOf(error) === 'stopped' && causeOf(error) === cause
}

export async function checkStopEnds(cell: Cell, workMs = 0): Promise<void> {
  const { stopBegan, stopEnded } = cell.world
  if (stopBegan === undefined) return
  const limit = cell.state.outlook === 'refuses' ? STOP_TIMEOUT_MS + 100 : STOP_MS + workMs
  try {
    const took = (await within(30_000, stopEnded)) - stopBegan
    if (took > limit) cell.fault('the stop hangs', `for ${took} ms`)
  } catch (error) {
    cell.fault('the stop fails', brief(error))
  }
}

/** Calls end, and everything ends with its node. */
export async function checkSettles(cell: Cell): Promise<void> {
  const { member, state, world, pending } = cell
  const hasEnded = ['stops', 'fails'].includes(state.outlook) || world.stopBegan !== undefined
  const mustEnd = hasEnded || (isCall(member) && (state.outlook === 'serves' || !member.waits))
  const isDone = () => (mustEnd ? cell.isOver : pending.size === 0)
  if (!(await pass(SETTLE_MS, isDone))) cell.fault('never settles', [...pending].join())
}

/** The node has not failed, still serves, and has the state of its peer. */
export async function checkHealth(cell: Cell): Promise<void> {
  const { failure, cluster, target } = cell.world
  if (failure !== undefined && failure !== cluster.cause)
    cell.fault('the node fails', brief(failure))
  if (!cell.isServing) return
  try {
    await within(3_000, target.apply(put(), { timeout: 2_000 }))
    if (cluster.subject === cluster.peer) return
    const reads = [cluster.subject, cluster.peer].map((node) => node.read(listItems()))
    const [own, other] = (await within(1_000, Promise.all(reads))) as [unknown[], unknown[]]
    const length = Math.min(own.length, other.length)
    if (!isDeepStrictEqual(own.slice(0, length), other.slice(0, length)))
      cell.fault('the servers differ', inspect(own, { breakLength: Infinity }).slice(0, 140))
  } catch (error) {
    cell.fault('the node no longer serves', brief(error))
  }
}

/** Correct use gets no warning. */
export function checkSilence(cell: Cell): void {
  const { warnings, cluster } = cell.world
  const notices = cluster.notices.filter((code) => code === 'state-changed')
  const [first] = [...warnings, ...notices]
  if (first !== undefined) cell.fault('warns without a reason', first)
}

/** A closed world leaves nothing that keeps the process alive, or ends it. */
export async function checkLeftovers(cell: Cell, mayThrow = false): Promise<void> {
  await pass(160)
  const timers = openTimers()
  if (timers.length > 0) cell.fault('leaves a timer', `of ${timers.join(', ')} ms`)
  for (const error of uncaught) {
    if (error === cell.world.cluster.cause) cell.fault('a handled failure ends the process')
    else if (error !== OWN_ERROR || !mayThrow) cell.fault('an error ends the process', brief(error))
  }
}
