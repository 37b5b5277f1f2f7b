import { hashValue } from '../../../lib/comparison/hashValue.ts'
import type { Index } from '../../../lib/types.ts'
import type { DurableMachine, DurableResult } from '../../../operators/types/durableMachine.ts'
import type { RaftNode } from '../../../operators/types/node.ts'
import type { Machine } from '../../../operators/types/machine.ts'
import type { Perform, SimulatedDatabase } from '../durable/simulatedDatabase.ts'

export const COMMANDS = ['plain', 'invalid', 'buggy', 'novel'] as const
export type LedgerCommand = (typeof COMMANDS)[number]

/** The state of the application: the indexes of the commands that succeeded. */
export type Ledger = readonly Index[]

export type LedgerNode = RaftNode<LedgerCommand, Index, 'all', Ledger>

/** The code of the application at some time. It throws on all commands that it does not accept. */
export interface Release {
  readonly name: string
  readonly accepts: readonly LedgerCommand[]
  readonly version?: number
}

export const RELEASES: readonly Release[] = [
  { name: 'first', accepts: ['plain'] },
  { name: 'repaired', accepts: ['plain', 'buggy'] },
  { name: 'broken', accepts: [] },
  { name: 'extended', accepts: ['plain', 'buggy', 'novel'] },
  { name: 'versioned', accepts: ['plain', 'buggy', 'novel'], version: 1 },
]

/** Returns the error of a command that fails. */
export type Decide = (command: LedgerCommand, index: Index) => Error | undefined

export const ledgerReducer = (
  decide: Decide,
  release: Release,
  onRestored: (ledger: Ledger) => void,
): Machine<Ledger, LedgerCommand, Index, 'all', Ledger> => ({
  initial: [],
  ...(release.version !== undefined && { version: release.version }),
  apply: (ledger, command, { index }) => {
    const error = decide(command, index)
    if (error !== undefined) throw error
    return [[...ledger, index], index]
  },
  query: (ledger) => ledger,
  restore: (_initial, piece) => {
    onRestored(piece as Ledger)
    return piece as Ledger
  },
})

export const ledgerIn = ({ contents }: SimulatedDatabase['data']): Ledger =>
  (contents.get('ledger') ?? '').split(' ').slice(1).map(Number)

/** The same application on a database. `perform` must not delay `apply`. */
export function ledgerDatabase(
  decide: Decide,
  release: Release,
  database: SimulatedDatabase,
  perform: Perform,
): DurableMachine<LedgerCommand, Index, 'all', Ledger> {
  const store = database.machine(perform)
  delete store.fingerprint
  return {
    ...store,
    version: release.version ?? 0,
    apply: (entries) =>
      entries.map(({ index, term, command }): DurableResult<Index> => {
        const error = decide(command, index)
        if (error !== undefined) return { ok: false, error }
        void store.apply([
          { index, term, command: { type: 'append', key: 'ledger', value: ` ${index}` } },
        ])
        return { ok: true, result: index }
      }),
    query: () => ledgerIn(database.data),
    hash: () => hashValue(ledgerIn(database.data)),
  }
}
