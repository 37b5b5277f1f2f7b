// What a subscriber does with a value cannot change the node. If the value is borrowed, `strict` catches the change.
import { inspect } from 'node:util'
import { firstValueFrom, noop, type Observable } from 'rxjs'
import type { Cell } from '../cell.ts'
import { within } from '../world/clock.ts'
import { listItems, put, type Item } from '../world/machines.ts'
import { handles, isSteady, type Habit, type Habits } from './habit.ts'

const MARK = 'CHANGED'

/** The manual forbids changing a result, or the state of a reset. */
const BORROWED_KEYS = ['result', 'state']

/** Collects the arrays and plain objects in a value. */
function objectsIn(
  value: unknown,
  skipped: readonly string[] = [],
  found = new Set<object>(),
): Set<object> {
  if (typeof value !== 'object' || value === null || found.has(value)) return found
  if (!Array.isArray(value) && Object.getPrototypeOf(value) !== Object.prototype) return found
  found.add(value)
  for (const [key, inner] of Object.entries(value))
    if (!skipped.includes(key)) objectsIn(inner, skipped, found)
  return found
}

const itemsIn = (value: unknown) =>
  [...objectsIn(value)].filter((it): it is Item => 'sizes' in it && it.sizes instanceof Map)

const hasMark = (value: unknown): boolean => inspect(value, { depth: 12 }).includes(MARK)

/** Marks all that is not borrowed or frozen in each value, and at the end looks for marks in the node. */
function marking(cell: Cell) {
  const marked = new Set<object>()
  const mark = (value: unknown): void => {
    for (const it of objectsIn(value, BORROWED_KEYS)) {
      if (marked.has(it)) continue
      marked.add(it)
      if (!Array.isArray(it)) Reflect.set(it, MARK, true)
      else if (it.every((element) => typeof element === 'string')) Reflect.set(it, it.length, MARK)
    }
  }
  const check = async (): Promise<void> => {
    await findMarks(cell)
    // Some values are constants of a module, which later cells share.
    for (const it of marked) {
      Reflect.deleteProperty(it, MARK)
      if (Array.isArray(it) && it.at(-1) === MARK) it.pop()
    }
  }
  return { mark, check }
}

const stateOf = ({ state, world }: Cell): Observable<unknown> =>
  state.machine === 'sqlite' ? world.node.query(listItems()) : world.cluster.server.state$

async function findMarks(cell: Cell): Promise<void> {
  const { node } = cell.world
  const first = <T>(source: Observable<T>) => within(20, firstValueFrom(source)).catch(noop)
  if (hasMark(await first(stateOf(cell)))) cell.fault('changes the replicated state')
  else if (hasMark((await first(node.status$))?.members)) cell.fault('changes the members')
  else if (cell.handled === 0 && cell.isServing && hasMark(await first(cell.open())))
    cell.fault('changes later answers')
}

/** The change throws, or stays in a copy. */
const changingBorrowed = (change: (item: Item) => void): Habit => ({
  // The check writes, so the node must outlast the habit.
  when: ({ plain, state }) =>
    itemsIn(plain.values).length > 0 && !['stops', 'fails'].includes(state.outlook),
  isMistake: true,
  begin(cell) {
    const { node } = cell.world
    const next = (value: unknown): void => {
      try {
        itemsIn(value).forEach(change)
      } catch (error) {
        if (!(error instanceof TypeError)) throw error
      }
    }
    const seen = cell.watch(cell.open(), { next })
    return async () => {
      seen.unsubscribe()
      // Such a node takes no write, and may show no state either.
      if (cell.state.outlook === 'refuses') return findMarks(cell)
      await within(1_000, node.apply(put()))
      const isChanged = hasMark(await within(1_000, firstValueFrom(stateOf(cell))))
      if (isChanged) cell.fault('changes the replicated state')
    }
  },
})

const bytesIn = (value: unknown): Uint8Array[] =>
  [...objectsIn(value, BORROWED_KEYS)]
    .flatMap(Object.values)
    .filter((it) => it instanceof Uint8Array)

export const changes: Habits = {
  'subscriber wipes its bytes': {
    when: (it) => isSteady(it) && !it.member.isBorrowed && bytesIn(it.plain.values).length > 0,
    begin(cell) {
      const wipe = (value: unknown): void => bytesIn(value).forEach((bytes) => bytes.fill(0))
      cell.watch(cell.open({ handle: wipe }), { next: wipe })
      return () => {
        const logged = bytesIn(cell.world.node.history(1)).filter(({ length }) => length > 0)
        if (logged.some((bytes) => bytes.every((byte) => byte === 0))) cell.fault('changes the log')
      }
    },
  },
  'subscriber changes its values': {
    when: (it) => isSteady(it) && !it.member.isBorrowed && objectsIn(it.plain.values).size > 1,
    begin(cell) {
      const { mark, check } = marking(cell)
      cell.watch(cell.open(), { next: mark })
      return check
    },
  },
  'handler changes its values': {
    when: (it) => isSteady(it) && handles(it) && it.member.kind !== 'local',
    begin(cell) {
      const { mark, check } = marking(cell)
      cell.watch(cell.open({ handle: mark }))
      return check
    },
  },
  'subscriber changes a borrowed array': changingBorrowed(({ tags }) => tags.push(MARK)),
  'subscriber changes a borrowed Map': changingBorrowed(({ sizes }) => sizes.set(MARK, 1)),
}
