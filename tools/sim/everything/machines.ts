import { fnv1a } from '../../../lib/support/fnv1a.ts'
import type { Index } from '../../../lib/types.ts'
import { combine } from '../../../operators/combine/combine.ts'
import type {
  DurableMachine,
  DurableResult,
  DurableUpgrade,
} from '../../../operators/types/durableMachine.ts'
import type { Machine } from '../../../operators/types/machine.ts'
import type {
  CountedStore,
  Perform,
  SimulatedDatabase,
} from '../../../testing/simulation/durable/simulatedDatabase.ts'
import {
  booksOf,
  contextAt,
  contextOf,
  enter,
  failsUpgrade,
  NOTES_SINCE,
  NOTES_UPGRADE,
  ownVersion,
  UPGRADE_BUG,
  upgradeWords,
  wordOf,
  wordsIn,
  type Books,
  type Command,
  type Order,
  type Part,
  type Query,
  type Rules,
} from './books.ts'

/** A fault within one machine: a command has another effect, or the opposite outcome. */
export type Strike = 'garbleCommand' | 'flipOutcome'

/** The code of one incarnation. */
export interface Code {
  readonly rules: Rules
  /** The highest version that it knows. */
  readonly release: number
  /** Returns the fault that strikes a command, if any. */
  readonly strike: (index: Index) => Strike | undefined
}

type PartReducer = Machine<string, Order, string, null, string>

export interface BooksReducer extends Machine<Partial<Books>, Command, string, Query, string> {
  readonly parts: Readonly<Record<Part, PartReducer>>
  readonly main: undefined
}

function withStrike(
  strike: Strike | undefined,
  order: Order,
  run: (order: Order) => string,
): string {
  const word = run(strike === 'flipOutcome' ? { ...order, isInvalid: !order.isInvalid } : order)
  return strike === 'garbleCommand' ? word.replace(' ', '! ') : word
}

/** The application as combined reducers. */
export function booksReducer(code: Code): BooksReducer {
  const { release } = code
  const ledger = partOf(code, 'ledger')
  const versions = Array.from({ length: release }, (_, i) => i + 1)
  if (release < NOTES_SINCE) return combine({ ledger }) as unknown as BooksReducer
  return combine(
    { ledger, notes: partOf(code, 'notes') },
    {
      since: { notes: NOTES_SINCE },
      upgrades: { ledger: versions, notes: versions.filter((at) => at === NOTES_UPGRADE) },
    },
  )
}

const partOf = ({ rules, release, strike }: Code, part: Part): PartReducer => ({
  initial: '',
  version: ownVersion(part, release),
  clock: release >= rules.clockSince,
  apply: (text, given, context) => {
    const word = withStrike(strike(context.index), given, ({ id, isInvalid }) => {
      if (isInvalid) throw new Error('refused')
      return wordOf(rules, part, id, contextOf(context))
    })
    return [text + word, word]
  },
  upgrade: (text, version, given) => {
    // The upgrades of one entry share its `random`.
    const { index, now, seed } = given!
    const context = contextAt(index, version, now === undefined ? undefined : { now, seed: seed! })
    if (failsUpgrade(rules, context)) throw UPGRADE_BUG
    return text + wordOf(rules, part, 'up', context)
  },
  query: (text) => text,
  fingerprint: fnv1a,
  snapshot: (text) => text.match(/.{1,500}/g) ?? [],
  restore: (text, piece) => text + (piece as string),
})

export const booksIn = ({ contents }: CountedStore): Books => booksOf(Object.fromEntries(contents))

/** The same application in a database. Servers compare either its fingerprints or its changes. */
export function booksDatabase(
  { rules, release, strike }: Code,
  database: SimulatedDatabase,
  perform: Perform,
  comparesChanges: boolean,
): DurableMachine<Command, string, Query, string> {
  const { fingerprint, ...store } = database.machine(perform)
  const direct = database.machine()
  const append = ({ index, term }: DurableUpgrade, key: Part, value: string): void =>
    void direct.apply([{ index, term, command: { type: 'append', key, value } }])
  const applyOne = (entry: DurableUpgrade, [part, given]: Command, version: number) => {
    const context = contextAt(entry.index, version, entry.stamp)
    const word = withStrike(strike(entry.index), given, (order) =>
      enter(rules, [part, order], context),
    )
    append(entry, part, word)
    return word
  }
  return {
    ...store,
    version: release,
    clock: release >= rules.clockSince,
    versionHashes: Array.from({ length: release }, (_, i) => String(i)),
    ...(comparesChanges ? { changes: () => changesIn(database) } : { fingerprint: fingerprint! }),
    apply: (entries, context) =>
      perform('apply', () =>
        entries.map((entry) => resultOf(() => applyOne(entry, entry.command, context!.version))),
      ),
    upgrade: (version, entry) =>
      perform('upgrade', () =>
        resultOf(() => {
          const context = contextAt(entry!.index, version, entry!.stamp)
          if (failsUpgrade(rules, context)) throw UPGRADE_BUG
          for (const [part, word] of upgradeWords(rules, context)) append(entry!, part, word)
        }),
      ),
    query: ([part]) =>
      perform('query', () => {
        const books = booksIn(database.data)
        return part === 'all' ? JSON.stringify(books) : books[part]
      }),
    hash: () => perform('hash', () => fnv1a(JSON.stringify(booksIn(database.data)))),
  }
}

function changesIn({ data, latest }: SimulatedDatabase): number {
  const added = [...latest.contents].flatMap(([part, text]) =>
    wordsIn(text.slice(data.contents.get(part)?.length ?? 0)),
  )
  return added.reduce((sum, word) => (sum + fnv1a(word)) >>> 0, 0)
}

function resultOf<T>(run: () => T): DurableResult<T> {
  try {
    return { ok: true, result: run() }
  } catch (error) {
    return { ok: false, error }
  }
}
