import { restrictedImports } from './eslint.imports.js'

export const banned = [
  { selector: 'TSEnumDeclaration', message: 'Use a union of string literals.' },
  { selector: 'TSModuleDeclaration:not([global=true])', message: 'Use a file.' },
  { selector: 'ExportDefaultDeclaration, TSExportAssignment', message: 'Export by name.' },
]

const RX = ['rxjs', 'rxjs/testing']
const BASE = ['./lib/*', './operators/*']
const ADAPTERS = [...RX, 'node:*', './adapters/*']

/** The only values that adapters may import from lib and operators. Types are always allowed. */
const ADAPTER_VALUES = [
  './lib/clock/chance.ts',
  './lib/comparison/hashValue.ts',
  './lib/levels.ts',
  ...[
    './lib/errors.ts',
    './lib/batch.ts',
    './lib/support/arena.ts',
    './lib/members.ts',
    './lib/support/integers.ts',
  ],
  ...['./lib/support/fifo.ts', './lib/support/values.ts', './operators/support/crc32.ts'],
  './operators/support/memory.ts',
  ...['./operators/options/names.ts', './operators/options/optionCheck.ts'],
  ...['./operators/define/handlers.ts', './operators/support/commandRules.ts'],
]

/** Values that the client shares with the engine, so that both use the same names, limits and encoding. */
const CLIENT_VALUES = [
  ...ADAPTER_VALUES,
  ...['./lib/requests/sessions.ts', './operators/codec.ts'],
  ...['./operators/codec/decode.ts', './operators/codec/memory.ts'],
  ...['./lib/support/sequenceMap.ts', './lib/requests/sessionWindow.ts'],
  ...['./operators/support/deadlines.ts', './operators/support/monotonic.ts'],
  ...['answerOf', 'awaitWatch', 'paceRetries', 'production'].map(
    (name) => `./operators/support/${name}.ts`,
  ),
]

/** The folders of `lib/` that can wait, and the only files of the protocol and the loop that import them. */
export const TOPICS = ['clock', 'comparison', 'leadership', 'membership', 'requests', 'snapshots']
export const PLUGS = ['step.ts', 'receiveNote.ts', 'endTurn.ts']
const IN_TOPICS = TOPICS.map((topic) => `./lib/${topic}/*`)

/** The layers of `operators/`, from the top down. None imports from one above it. */
const OPERATORS = [
  ['raft.ts', 'main.ts', 'byHand.ts'],
  ['features/'],
  ['node/'],
  ['machines/'],
  ['notices/'],
  ['engine/'],
  ['options/', 'types/', 'support/'],
]

/** Pure functions must not use these. */
const IMPURE = [
  ...['Date', 'Math.random', 'performance', 'console', 'process', 'Buffer', 'crypto', 'globalThis'],
  ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask', 'Promise', 'fetch', 'require'],
]

/** Streams take clocks and random numbers from a scheduler or a seeded source. */
const CLOCK_AND_CHANCE = ['Date', 'Math.random', 'performance', 'setTimeout', 'setInterval']

/** Files that provide the default clock and the default random numbers, and other exceptions. */
export const EXCEPTIONS = {
  'operators/support/monotonic.ts': ['performance', 'setTimeout'],
  'operators/options/options.ts': ['Math.random', 'Date'],
  // A backup names its time, and a restored cluster takes its indexes from the wall clock.
  'operators/features/backup/createBackup.ts': ['Date'],
  'operators/features/backup/firstSnapshot.ts': ['Date'],
  'operators/features/backup/newPosition.ts': ['Date'],
  'operators/features/backup/types.ts': ['Date'],
  // Servers on other machines watch this file in real time.
  'adapters/storage/file/livenessFile.ts': ['setTimeout', 'setInterval'],
  // Looks for a real file in real time.
  'adapters/storage/missingLog.ts': ['performance'],
  // Syncs a real file in real time.
  'adapters/storage/bookmarkFile.ts': ['setTimeout'],
  // Laws wait for real disks and sockets.
  'testing/laws/eventually.ts': ['performance', 'setTimeout'],
  'testing/laws/storage/storageLaws.ts': ['performance'],
  'coordination/client/link.ts': ['performance'],
  // These files turn given times into dates.
  'adapters/machine/sqlite/clock.ts': ['Date'],
  'adapters/machine/sqlite/commonDates.ts': ['Date'],
  'coordination/protocol.ts': ['Date'],
  'coordination/client/clock.ts': ['Date'],
  'coordination/client/schedule.ts': ['Date'],
  'coordination/client/timetable.ts': ['Date'],
  // Waits for a real file, also in worker threads, which do not load RxJS.
  'adapters/machine/sqlite/lock.ts': ['setTimeout'],
  'adapters/machine/sqlite/waits.ts': ['performance', 'setTimeout'],
  // These files copy, compare and encode dates, and read no clock.
  'testing/laws/assertions.ts': ['Date'],
  'operators/machines/reducer/copyState.ts': ['Date'],
  'operators/machines/asAsked.ts': ['Date'],
  'operators/codec/dates.ts': ['Date'],
  'adapters/net/security/renewal.ts': ['Date'],
  'operators/codec/leaves.ts': ['Date'],
  'operators/table/fingerprint.ts': ['Date'],
  'operators/table/rows.ts': ['Date'],
  'operators/table/sameRow.ts': ['Date'],
}

/** Turns a folder, with its slash, into a pattern. A file stays as it is. */
const filesOf = (path) => path.replace(/\/$/, '/**/*.ts')

/** A later block replaces an earlier one for its files. */
const imports = (paths, allow, more = {}) => ({
  files: paths.map(filesOf),
  rules: { 'layers/restricted-imports': ['error', { allow, ...more }] },
})

const adapters = (paths, values) => imports(paths, [...ADAPTERS, ...values], { allowTypes: BASE })

function without(paths, names) {
  const globals = names.filter((name) => name !== 'Math.random')
  const random = names.includes('Math.random') && { object: 'Math', property: 'random' }
  // `no-restricted-globals` sees neither types, nor the same names from `node:timers`.
  const others = globals.map((name) => ({
    selector: `:matches(TSTypeReference, TSTypeQuery, TSQualifiedName, TSInterfaceHeritage, TSClassImplements) > Identifier[name='${name}']:not(.right), ImportSpecifier[imported.name='${name}']`,
    message: `Unexpected use of '${name}'.`,
  }))
  return {
    files: paths.map(filesOf),
    rules: {
      'no-restricted-globals': ['error', ...globals],
      'no-restricted-properties': random ? ['error', random] : 'off',
      'no-restricted-syntax': ['error', ...banned, ...others],
    },
  }
}

/** What each folder may import, and which globals it must not use. */
export const layers = [
  { plugins: { layers: { rules: { 'restricted-imports': restrictedImports } } } },
  imports(['tools/', 'bench/', 'spec/'], ['*', './*']),
  imports(['lib/'], ['./lib/*.ts'], { refuse: IN_TOPICS }),
  imports(
    [...TOPICS.map((topic) => `lib/${topic}/`), ...PLUGS.map((file) => `lib/${file}`)],
    ['./lib/*.ts'],
  ),
  imports(['operators/'], [...RX, ...BASE]),
  ...OPERATORS.map((layer, i) => {
    const above = OPERATORS.slice(0, i).flat()
    const refuse = above.map((path) => `./operators/${path.replace(/\/$/, '/*')}`)
    return imports(
      layer.map((path) => `operators/${path}`),
      [...RX, ...BASE],
      { refuse: layer.includes('engine/') ? [...refuse, ...IN_TOPICS] : refuse },
    )
  }),
  imports(['operators/codec/msgpackr.ts'], [...RX, ...BASE, 'msgpackr/index-no-eval'], {
    allowTypes: ['msgpackr*'],
  }),
  imports(['operators/table/btree.ts'], [...BASE, 'sorted-btree*']),
  adapters(['adapters/'], ADAPTER_VALUES),
  adapters(['adapters/client.ts', 'adapters/client/'], CLIENT_VALUES),
  imports(['adapters/storage/lmdb.ts'], [...ADAPTERS, ...ADAPTER_VALUES], {
    allowTypes: [...BASE, 'lmdb'],
  }),
  // This entry joins the reducer with the codec of the transports.
  adapters(['adapters/core.ts'], BASE),
  // A machine in a worker thread loads the application's module, and encodes its messages.
  adapters(['adapters/machine/sqlite/worker.ts'], [...ADAPTER_VALUES, 'url']),
  adapters(['adapters/machine/sqlite/messages.ts'], [...ADAPTER_VALUES, './operators/codec.ts']),
  imports(
    ['adapters/machine/drizzle*.ts', 'adapters/machine/drizzle*/'],
    ['./adapters/machine/drizzle*', 'drizzle-orm*', 'rxraft*'],
  ),
  imports(
    ['testing/'],
    [
      ...RX,
      ...BASE,
      './testing/*',
      './adapters/storage/memory.ts',
      './adapters/transport/memory.ts',
    ],
  ),
  ...['coordination/', 'replica/', 'examples/'].map((path) => imports([path], ['*', `./${path}*`])),
  imports(['opentelemetry/'], ['rxjs', 'rxraft*', '@opentelemetry/api', './opentelemetry/*']),
  imports(['nest/'], ['rxjs', 'rxraft*', '@nestjs/common', '@nestjs/core', './nest/*'], {
    allowTypes: ['node:http'],
  }),
  imports(['admin/'], ['*', './admin/*'], { refuse: ['rxraft/kv'] }),
  imports(['kv/'], ['*', './kv/*', './admin/*']),
  {
    ...imports([], ['rxjs*', 'rxraft', 'rxraft/testing', 'preact*', './playground/*']),
    files: ['playground/*/*.{ts,tsx}'],
  },
  imports(['playground/build.ts'], ['*', './build/*']),
  imports(['cli/'], ['*', './cli/*', './kv/*', './admin/*']),

  without(['operators/', 'adapters/', 'coordination/', 'replica/', 'testing/'], CLOCK_AND_CHANCE),
  ...Object.entries(EXCEPTIONS).map(([path, names]) =>
    without(
      [path],
      CLOCK_AND_CHANCE.filter((name) => !names.includes(name)),
    ),
  ),
  without(['lib/', 'replica/rules/'], IMPURE),
]
