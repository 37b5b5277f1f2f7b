import type { Mutant } from './mutant.ts'

const pages = (tests: string) => ({ spec: 'spec/adapters/machine/pages.spec.ts', tests })
const sums = (tests: string) => ({ spec: 'spec/adapters/machine/sums.spec.ts', tests })

const defects: readonly Omit<Mutant, 'known'>[] = [
  {
    name: 'pages-unchecked-at-start',
    defect: 'A start after a crash serves a changed page.',
    file: 'adapters/machine/sqlite/pages/firstRead.ts',
    find: 'if (pages.length === 0) return {}',
    replace: 'return {}',
    setting: pages('after a crash'),
  },
  {
    name: 'copied-frame-unchecked',
    defect: 'A start puts the beginning of a damaged WAL over newer pages.',
    file: 'adapters/machine/sqlite/pages/firstRead.ts',
    find: 'isSameWal && wal.frames < mark.copied!',
    replace: 'false',
    setting: pages('a checkpoint has copied'),
  },
  {
    name: 'written-file-unchecked',
    defect: 'A running server goes on after another program has changed its file.',
    file: 'adapters/machine/sqlite/pages/pages.ts',
    find: 'if (main === before.main && wal === before.wal) return void this.#walk()',
    replace: 'return',
    setting: pages('reaches no caller'),
  },
  {
    name: 'foreign-checkpoint-condemns',
    defect: "Another program's checkpoint counts as damage.",
    file: 'adapters/machine/sqlite/pages/pages.ts',
    find: 'page < 0 || isWaiting',
    replace: 'page < 0',
    setting: pages('outlasts'),
  },
  {
    name: 'replaced-page-unchecked',
    defect: 'A command writes a damaged value back as sound data.',
    file: 'adapters/machine/sqlite/pages/pages.ts',
    find: 'if (!this.#hasChanged(page)) continue',
    replace: 'continue',
    setting: pages('no write hides'),
  },
  {
    name: 'schema-unsummed',
    defect: 'Servers with other schemas have equal sums.',
    file: 'adapters/machine/sqlite/hashes/changes.ts',
    find: 'this.#schemaBefore ??= schemaSum(this.connection)',
    replace: '',
    setting: sums('covers'),
  },
  {
    name: 'no-common-sums',
    defect: 'Busy servers have no recent entry at which to compare their sums.',
    file: 'node/machines/durable/transactions.ts',
    find: 'interval !== Infinity && spanOf(journal.facts) !== span',
    replace: 'false',
    setting: sums('under load'),
  },
  {
    name: 'acknowledged-sum-unchecked',
    defect: 'A lone server runs an acknowledged command again with other code, and serves.',
    file: 'node/machines/durable/transactions.ts',
    find: 'this.replay.checkSum?.(open.sum)',
    replace: '',
    setting: sums('a lone server'),
  },
]

/** Defects in the checks of a SQLite database. */
export const sqlite: readonly Mutant[] = defects.map((it) => ({ ...it, known: [] }))
