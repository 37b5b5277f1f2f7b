// A replica that adds one kind of data until it is refused, and then gets rid of it.
import { readFileSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'
import { combine, defineMachine, isRaftError, partsOf } from 'rxraft'
import { coordinate, coordination, enqueue } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { Table } from 'rxraft/table'
import { exposeReplica, startThread, type ThreadOf } from 'rxraft/thread'
import { firstValueFrom, take, toArray } from 'rxjs'
import { answerCalls } from '../../../tools/rig/calls.ts'

export interface Settings {
  readonly directory: string
  readonly discover: readonly string[]
  readonly listen: string
  readonly inThread: boolean
  /** The MiB of a container that it takes for its own. */
  readonly container: number | undefined
}

type Rows = Table<number, object>

const app = defineMachine({
  initial: Table.empty<number, object>(),
  commands: {
    insert: {
      grows: true,
      apply: (rows: Rows, { from, added }: { from: number; added: object[] }) => [
        added.reduce<Rows>((all, row, i) => all.with(from + i, row), rows),
        undefined,
      ],
    },
    order: {
      grows: true,
      apply: (rows: Rows, { number }: { number: number }, context) => [
        rows,
        enqueue(context, 'mails', number, { key: textOf(number) }),
      ],
    },
    remove: (rows, { count }: { count: number }) => [
      [...rows.range({ limit: count })].reduce((all, [key]) => all.without(key), rows),
      undefined,
    ],
  },
  queries: { size: (rows) => rows.size },
})

/** Its snapshot is one piece. */
const list = defineMachine({
  initial: [] as object[][],
  commands: {
    push: { grows: true, apply: (all, { added }: { added: object[] }) => [[...all, added], 0] },
    shift: (all) => [all.slice(1), 0],
  },
  queries: { size: (all) => all.reduce((sum, { length }) => sum + length, 0) },
})

type Texts = readonly (readonly [number, string])[]

/** Collections outside tables, with an entry for each item. */
const map = defineMachine({
  initial: new Map<number, string>(),
  commands: {
    add: {
      grows: true,
      apply: (all, { added }: { added: Texts }) => [
        added.reduce((more, [key, text]) => more.set(key, text), new Map(all)),
        0,
      ],
    },
    drop(all) {
      const rest = new Map(all)
      for (const key of all.keys()) if (rest.delete(key) && all.size - rest.size === STEP) break
      return [rest, 0]
    },
  },
  queries: { size: (all) => all.size },
})

const array = defineMachine({
  initial: [] as string[],
  commands: {
    add: {
      grows: true,
      apply: (all, { added }: { added: Texts }) => [all.concat(added.map(([, text]) => text)), 0],
    },
    drop: (all) => [all.slice(STEP), 0],
  },
  queries: { size: (all) => all.length },
})

const STEP = 250

const machine = combine({ app, list, map, array, ...coordination })
const { inThread, container, ...settings } = JSON.parse(process.argv[2]!) as Settings
if (container !== undefined) process.constrainedMemory = () => container * 2 ** 20
const options = {
  bootstrap: { until: '2999-01-01' },
  ...settings,
  machine,
  electionTimeout: [3000, 4500],
  proposeTimeout: 60_000,
  queryTimeout: 60_000,
} as const
// This file is also the module of the thread.
const node: ThreadOf<typeof machine> = await (!isMainThread
  ? exposeReplica(options)
  : inThread
    ? startThread<typeof machine>(process.argv[1]!, { handleSignals: true })
    : replica({ ...options, handleSignals: true }))
const { app: rows, list: arrays, ...parts } = partsOf(node, machine)
const coordinator = coordinate(node, { timeout: 60_000 })
const mails = coordinator.queue<number>('mails')

/** Longer texts fill a large heap sooner. */
const DOMAIN = `${'mail.'.repeat(node.tools.memory()!.size > 2 ** 27 ? 80 : 0)}example.com`

const textOf = (number: number): string => `customer-${number}@${DOMAIN}`
const numbers = (from: number, length = STEP) => Array.from({ length }, (_, i) => from + i)
const each = (from: number, call: (number: number) => Promise<unknown>) =>
  Promise.all(numbers(from).map(call))

const narrow = (id: number) => ({ id, email: textOf(id), state: 'open', price: id / 4 })
const wide = (id: number) =>
  Object.fromEntries(numbers(0, 24).map((i) => [`field${i}`, i % 3 === 0 ? textOf(id + i) : i]))

/** Each function takes care of `STEP` items. */
interface Data {
  add(from: number): Promise<unknown>
  count(): Promise<number>
  remove(from: number): Promise<unknown>
}

const inTable = (rowOf: (id: number) => object): Data => ({
  add: (from) => rows.apply({ type: 'insert', from, added: numbers(from).map(rowOf) }),
  count: () => rows.read({ type: 'size' }),
  remove: () => rows.apply({ type: 'remove', count: STEP }),
})

const inQueue = (add: Data['add']): Data => ({
  add,
  count: async () => (await mails.counts()).waiting,
  // By default `once` outlasts its job, so limits.md says to lower `onceFor`.
  remove: () =>
    firstValueFrom(
      mails.work(() => {}, { concurrency: STEP, onceFor: 0 }).pipe(take(STEP), toArray()),
    ),
})

/** Four steps under way then take 2 % of the heap, which has only 5 % between full and V8's end of it. */
const LONG_TEXT = node.tools.memory()!.size > 2 ** 27 ? 30_000 : 7500

/** The first tenth of each step is far longer than the rest, except in the steps that `isLight` names. */
function uneven(
  part: typeof parts.array | typeof parts.map,
  isLight: (step: number) => boolean,
): Data {
  const lengthOf = (n: number) =>
    isLight(Math.floor(n / STEP)) || n % STEP >= STEP / 10 ? 30 : LONG_TEXT
  return {
    add: (from) =>
      part.apply({
        type: 'add',
        added: numbers(from).map((n) => [n, `${n}`.padEnd(lengthOf(n))] as const),
      }),
    count: () => part.read({ type: 'size' }),
    remove: () => part.apply({ type: 'drop' }),
  }
}

const lightFirst = (step: number) => step < 10
/** A sample of the first entries would then count far too much. */
const heavyFirst = (step: number) => step >= 10 && step < 110

const DATA = {
  'entries of a Map, short ones first': uneven(parts.map, lightFirst),
  'entries of a Map, long ones first': uneven(parts.map, heavyFirst),
  'items of an array, short ones first': uneven(parts.array, lightFirst),
  'items of an array, long ones first': uneven(parts.array, heavyFirst),
  rows: inTable(narrow),
  'wide rows': inTable(wide),
  'rows behind a stuck consumer': inTable(narrow),
  'rows in arrays': {
    add: (from) => arrays.apply({ type: 'push', added: numbers(from).map(narrow) }),
    count: () => arrays.read({ type: 'size' }),
    remove: () => arrays.apply({ type: 'shift' }),
  },
  'jobs of add': inQueue((from) => each(from, (n) => mails.add(n, { key: textOf(n) }))),
  'jobs of addAll': inQueue((from) =>
    mails.addAll(numbers(from).map((value) => ({ value, once: textOf(value) }))),
  ),
  'jobs of enqueue': inQueue((from) => each(from, (n) => rows.apply({ type: 'order', number: n }))),
  schedules: {
    add: (from) => each(from, (n) => mails.setSchedule(textOf(n), { every: 1e11 }, n)),
    count: async () => (await mails.counts()).schedules ?? 0,
    remove: (from) => each(from, (n) => mails.deleteSchedule(textOf(n))),
  },
} satisfies Record<string, Data>

export type Kind = keyof typeof DATA

const refusalOf = (error: unknown) => {
  if (!isRaftError(error)) throw error
  const { code, outcome, message } = error
  return { code, outcome, message }
}

const functions = {
  id: () => node.id,
  isReady: () => firstValueFrom(node.isReady$),
  snapshot: () => node.promises.snapshot(),
  async backup() {
    let size = 0
    for await (const bytes of node.backup()) size += bytes.length
    return size
  },
  /** The part of its limit that it takes now. */
  share: () => node.tools.memory()!.used / node.tools.memory()!.size,
  /** The most MiB that it has taken, without its code. */
  peak() {
    const status = readFileSync('/proc/self/status', 'utf8')
    const of = (name: string) => Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)![1]) / 1024
    return of('VmHWM') - of('RssFile')
  },
  /** Writes ten rows of 90 kB, and returns the code of a refusal. */
  save: (from: number) =>
    rows
      .apply({
        type: 'insert',
        from,
        added: numbers(from, 10).map((n) => ({ text: `${n}`.padEnd(90_000) })),
      })
      .then(
        () => 'saved',
        (error: unknown) => refusalOf(error).code,
      ),
  consume: () => void node.consume('stuck', () => new Promise(() => {}), { after: 0 }).subscribe(),
  /** Stops at a refusal, or after `steps`. Several steps are under way at once, as in a busy application. */
  async add(kind: Kind, from: number, steps: number) {
    let [next, added] = [from, 0]
    let refusal: ReturnType<typeof refusalOf> | undefined
    const write = async (): Promise<void> => {
      while (refusal === undefined && next < from + steps * STEP) {
        await DATA[kind].add((next += STEP) - STEP).then(
          () => (added += STEP),
          (error: unknown) => (refusal ??= refusalOf(error)),
        )
      }
    }
    await Promise.all(numbers(0, 4).map(write))
    return { next, added, refusal }
  },
  count: (kind: Kind) => DATA[kind].count(),
  async remove(kind: Kind, from: number, steps: number) {
    for (let step = 0; step < steps; step++) await DATA[kind].remove(from + step * STEP)
    return from + steps * STEP
  },
}

export type Replica = typeof functions

if (isMainThread) answerCalls(functions)
