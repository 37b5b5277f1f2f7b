import { databases } from '../sim/durable.ts'
import type { Mutant } from './mutant.ts'

const COPIES = { spec: 'spec/node/machines/durable/copies.spec.ts' }
const RESTORES = { spec: 'spec/node/machines/durable/restores.spec.ts' }

const defects: readonly Omit<Mutant, 'known'>[] = [
  {
    name: 'compacts-before-sync',
    defect: 'The log is compacted before the database is on disk.',
    file: 'node/machines/durable/snapshots.ts',
    find: 'this.context.enqueue(this.#startSync(onSynced))',
    replace: 'onSynced()',
  },
  {
    name: 'position-apart-from-effects',
    defect: 'Effects and position are two transactions.',
    file: 'node/machines/durable/transactions.ts',
    find: 'const rows = journal.finish(last)',
    replace:
      "const rows = journal.finish(last); yield* callMachine('commit', first, () => machine.commit([]))",
  },
  {
    name: 'query-before-commit',
    defect: 'A query misses commands whose transaction is still open.',
    file: 'node/machines/durable/commits.ts',
    find: 'this.queries.pause()\n    this.#commitTimer',
    replace: 'this.#commitTimer',
  },
  {
    name: 'syncs-before-commit',
    defect: 'A sync or a snapshot leaves out the open transaction.',
    file: 'node/machines/durable/commits.ts',
    find: ' || hasOtherWork',
    replace: '',
  },
  {
    name: 'log-decides-position',
    defect: 'Entries that the database has already are applied again.',
    file: 'node/machines/durable/database.ts',
    find: ' && backlog.first!.index > this.index',
    replace: '',
  },
  {
    name: 'skips-whole-batch',
    defect: 'A batch is skipped whole, although the database has only its beginning.',
    file: 'node/machines/durable/database.ts',
    find: 'backlog.shift(last - backlog.first.index + 1)',
    replace: 'backlog.shift()',
  },
  {
    name: 'sessions-not-stored',
    defect: 'A transaction does not store its requests.',
    file: 'node/machines/durable/pendingCommands.ts',
    find: 'this.journal.add(requests)',
    replace: '',
  },
  {
    name: 'results-not-stored',
    defect: 'After a restart, a repeated request gets an empty result.',
    file: 'node/machines/durable/journal.ts',
    find: 'result: values[next++]',
    replace: 'result: {}',
    setting: {
      application: true,
      nodes: 1,
      preset: { features: [], pause: 40, rules: { isDurable: true } },
    },
  },
  {
    name: 'placeholder-as-result',
    defect: 'Sessions keep an empty placeholder instead of the result.',
    file: 'node/machines/durable/pendingCommands.ts',
    find: 'fill(entryResults[result.index - batch.index] as CommandResult, result)',
    replace: 'fill(entryResults[result.index - batch.index]!, { ok: true, result: {} })',
  },
  {
    name: 'journal-outlives-checkpoint',
    defect: 'A checkpoint leaves the rows that it replaces.',
    file: 'node/machines/durable/journal.ts',
    find: '[...deleted, [',
    replace: '[[',
  },
  {
    name: 'version-not-stored',
    defect: 'The database does not record an upgrade.',
    file: 'node/machines/durable/journal.ts',
    find: 'needsCheckpoint(facts, this.#saved)',
    replace: 'facts.seal !== this.#saved.seal',
  },
  {
    name: 'upgrade-leaps',
    defect: 'An upgrade over several versions runs only the last one.',
    file: 'node/machines/durable/upgrades.ts',
    find: 'let next = journal.facts.version + 1',
    replace: 'let next = Math.max(version, journal.facts.version + 1)',
  },
  {
    name: 'failed-database-as-result',
    defect: 'Commands fail because one database does, and the node continues.',
    file: 'node/machines/durable/transactions.ts',
    find: '} catch (cause) {',
    replace: '} catch (cause) { return entries.map(() => ({ ok: false, error: cause }));',
  },
  {
    name: 'sessions-not-restored',
    defect: 'A node keeps its old position and sessions with a restored database.',
    file: 'node/machines/durable/database.ts',
    find: 'this.#load(renewed?.rows ?? rows)',
    replace: 'this.journal.position = mark',
  },
  {
    name: 'restores-over-newer-database',
    defect: 'A stored snapshot replaces a database that is newer.',
    file: 'node/machines/durable/database.ts',
    find: 'if (this.index < mark.index) yield* this.#unpack(chunk)',
    replace: 'if (offset + bytes.length !== MARKER.length) yield* this.#unpack(chunk)',
  },
  {
    name: 'backup-replaced-too-early',
    defect: "The leader's snapshot replaces that of a backup which the machine still restores.",
    file: 'lib/protocol/snapshots/receive.ts',
    find: 'if (snapshots.restoring?.meta.origin !== undefined) return following',
    replace: '',
    setting: RESTORES,
  },
  {
    name: 'check-behind-the-copy',
    defect: 'A starting server waits for a check that its copied database has passed.',
    file: 'lib/protocol/comparison/startCheck.ts',
    find: 'isTakingManifest ? 0 : state.appliedIndex',
    replace: '0',
    setting: COPIES,
  },
  {
    name: 'conflict-outlasts-a-repair',
    defect: 'A server keeps a conflict with a peer whose state has been replaced.',
    file: 'lib/protocol/comparison/compare.ts',
    find: 'return fingerprint.index < index && repairedAt >= index',
    replace: 'return false',
    setting: COPIES,
  },
  {
    name: 'restored-rows-unsynced',
    defect: "A restored database may lose the new cluster's rows in a power cut.",
    file: 'node/machines/durable/database.ts',
    find: 'if (!isLast || mark.origin === undefined) return',
    replace: 'return',
    setting: RESTORES,
  },
  {
    name: 'snapshot-at-database-position',
    defect: 'A snapshot covers entries that the database has, but the node has not reported.',
    file: 'node/machines/durable/durableDriver.ts',
    find: 'capture(this.#applier.applied)',
    replace: 'capture(this.#database.journal.position)',
    setting: { spec: 'spec/node/machines/durable/snapshots.quick.spec.ts' },
  },
  {
    name: 'snapshot-with-later-members',
    defect: 'A leader whose machine lags gives its snapshot the members of a later entry.',
    file: 'lib/protocol/snapshots/take.ts',
    find: 'if (known.index <= index) return known',
    replace: 'return known',
  },
]

/** Defects in how a node keeps its log and the database of a durable machine together. */
export const durableMachines: readonly Mutant[] = defects.map((defect) => ({
  ...defect,
  known: [],
  setting: { ...databases, ...defect.setting },
}))
