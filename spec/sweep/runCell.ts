// The course of one cell: a new world, the state, the habit, some time, and the oracle.
import { noop } from 'rxjs'
import { Cell } from './cell.ts'
import type { Habit, Situation } from './habits/habit.ts'
import { isCall, type Member } from './member.ts'
import { checkHealth, checkLeftovers, checkSettles, checkSilence, checkStopEnds } from './oracle.ts'
import { ownerNamed } from './owners.ts'
import type { State } from './states.ts'
import { pass, within } from './world/clock.ts'
import { put } from './world/machines.ts'
import { World } from './world/world.ts'

type Plain = Situation['plain']

export interface Outcome {
  readonly faults: ReadonlyMap<string, string>
  /** What the first subscriber saw. */
  readonly seen: Plain
}

const NOTHING: Plain = { values: [], isHandled: false }

export async function runCell(
  member: Member,
  state: State,
  habit: Habit,
  plain = NOTHING,
): Promise<Outcome> {
  const world = new World(state.host, state)
  const cell = new Cell(member, state, world)
  let seen = NOTHING
  try {
    await arrange(cell)
    state.before?.(world)
    const check = habit.begin(cell, plain)
    await drive(cell)
    await checkStopEnds(cell, habit.workMs)
    await checkSettles(cell)
    seen = {
      ...NOTHING,
      ...cell.watched[0],
      values: [...(cell.watched[0]?.values ?? [])],
      isHandled: cell.handled > 0,
    }
    await check?.()
    for (const subscriber of cell.watched) subscriber.unsubscribe()
    await checkHealth(cell)
  } catch (error) {
    cell.fault('the cell breaks off', error instanceof Error ? String(error.stack) : String(error))
  }
  await world.close()
  await checkLeftovers(cell, habit.throws)
  if (!habit.isMistake) checkSilence(cell)
  return { faults: cell.faults, seen }
}

async function arrange({ member, state, world }: Cell): Promise<void> {
  await world.start(ownerNamed(member.owner).isCoordination ?? false)
  if (world.hasBegun && member.prepare) await within(30_000, member.prepare(world))
  await pass(5)
  await state.arrange?.(world)
  await pass(5)
}

/** Gives the member something to emit. What the state does later meets a call at once, and a stream after some values. */
async function drive(cell: Cell): Promise<void> {
  const { member, state, world } = cell
  const isStream = !isCall(member)
  const { drive = isStream ? () => world.cluster.peer.apply(put()) : undefined } = member
  if (!isStream) state.later?.(world)
  await pass(20)
  for (let round = 0; round < (state.later ? 3 : 2); round++) {
    if (drive === undefined && cell.isOver) return
    if (world.hasBegun) Promise.resolve(drive?.(world)).catch(noop)
    await pass(member.isScheduled ? 1_000 : 50)
    if (isStream && round === 1) state.later?.(world)
  }
}
