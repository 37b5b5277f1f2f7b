import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { ESLint, type Linter } from 'eslint'
import { describe, expect, it } from 'vitest'
import { FOLDERS } from './circles.ts'

/** The project's configuration, with only the rules that need no types. `npm run check:lint` applies it to every file. */
const eslint = new ESLint({
  overrideConfig: { languageOptions: { parserOptions: { projectService: false } } },
  ruleFilter: ({ ruleId }) => /^(layers\/|no-restricted-)/.test(ruleId),
})

const url = new URL('../../eslint.layers.js', import.meta.url).href
const { EXCEPTIONS, PLUGS, layers } = (await import(url)) as {
  layers: Linter.Config[]
  EXCEPTIONS: Record<string, string[]>
  PLUGS: string[]
}

async function violations(filePath: string, text: string): Promise<string[]> {
  const [result] = await eslint.lintText(text, { filePath })
  return result!.messages.map(({ message }) => message)
}

describe('the layers of the project', () => {
  it.each(FOLDERS)('the rules look at %s', async (folder) => {
    expect(await violations(`${folder}/a/b.ts`, `import 'rxraft/dist'`)).toHaveLength(1)
  })

  const page = readFileSync('docs/internals/architecture.md', 'utf8')
  const [list = '', later = ''] = page.split(/^##+ (?:What can wait|A node is a loop)$/m)

  it('the first reading has at most 45 files, among them all at the top of the protocol', () => {
    const paths = new Set(list.match(/(?<=`)\w+\/[\w./]+(?=`)/g))
    const files = [...paths].flatMap((path) => (path.endsWith('/') ? readdirSync(path) : path))
    expect(files.length).toBeLessThanOrEqual(45)
    for (const name of readdirSync('lib/protocol').filter((it) => it.endsWith('.ts')))
      expect(files).toContain(`lib/protocol/${name}`)
  })

  it('what can wait has each folder and addition, and says where the features are plugged in', () => {
    const folders = readdirSync('lib/protocol').filter((it) => !it.endsWith('.ts'))
    for (const name of [...folders, ...PLUGS]) expect(later).toContain(`lib/protocol/${name}`)
    for (const name of readdirSync('lib/protocol/additions'))
      expect(later).toMatch(new RegExp(`${name}/?\` +\\|`))
  })

  it('every exception to the rules is still needed', async () => {
    for (const [path, names] of Object.entries(EXCEPTIONS)) {
      const found = await violations('extensions/testing/a.ts', readFileSync(path, 'utf8'))
      for (const name of names) expect(found.join(), path).toContain(`'${name}'`)
    }
  })
})

describe('each block of rules', async () => {
  const files = execFileSync('git', ['ls-files', '*.ts', '*.tsx'], { encoding: 'utf8' })
    .trim()
    .split('\n')
  const configs = await Promise.all(
    files.map((file) => eslint.calculateConfigForFile(file) as Promise<Linter.Config | undefined>),
  )
  const IMPORTS = 'layers/restricted-imports'
  const optionsOf = (config?: Linter.Config) =>
    (config?.rules?.[IMPORTS] as [unknown, Record<string, string[]>] | undefined)?.[1]
  const exists = (pattern: string): boolean =>
    files.some((file) => file.startsWith(pattern.replace(/^\.\/|[*{].*/g, '')))

  it('names only paths that exist', () => {
    const imported = layers.flatMap((block) => Object.values(optionsOf(block) ?? {}).flat())
    const patterns = [
      ...layers.flatMap(({ files = [] }) => files.flat()),
      ...imported.filter((it) => it.startsWith('.')),
    ]
    expect(patterns.filter((pattern) => !exists(pattern))).toEqual([])
  })

  // This block waits for a new extension.
  const blocks = layers.filter(
    (block) => optionsOf(block) && block.files![0] !== 'extensions/**/*.ts',
  )

  it.each(blocks)(
    'is in force for a file in $files, and refuses an import there',
    async (block) => {
      const own = JSON.stringify(optionsOf(block))
      const folder = String(block.files![0]).replace(/\*.*/, '')
      const file = files.find(
        (it, i) => it.startsWith(folder) && JSON.stringify(optionsOf(configs[i])) === own,
      )
      expect(file).toBeDefined()
      const { allow, refuse = [] } = optionsOf(block)!
      const root = '../'.repeat(file!.split('/').length - 1)
      for (const pattern of [...refuse, allow!.includes('./*') ? 'rxraft/dist' : './spec/*']) {
        const from = pattern.replace('./', root).replace('*', 'a.ts')
        expect(await violations(file!, `import '${from}'`), from).toHaveLength(1)
      }
    },
  )
})

/** Path, source text, and part of the message. */
const refused = [
  ['adapters/storage/x.ts', "import { open } from 'node:fs/promises'", 'must not import'],
  ['adapters/machine/sqlite/x.ts', "import { openSync } from 'node:fs'", 'must not import'],
  ['adapters/storage/x.ts', "process.getBuiltinModule('node:fs')", 'must not import'],
  ['extensions/replica/x.ts', "import { openSync } from 'fs'", 'must not import'],
  ['lib/protocol/a.ts', `import { map } from 'rxjs'`, 'values from rxjs'],
  ['lib/protocol/a.ts', `import type { Observable } from 'rxjs'`, 'types from rxjs'],
  ['lib/protocol/a.ts', `import { readFile } from 'node:fs'`, 'values from node:fs'],
  [
    'lib/protocol/a.ts',
    `import { propose } from '../../operators/propose.ts'`,
    '../../operators/propose.ts',
  ],
  [
    'lib/protocol/a.ts',
    `export { propose } from '../../operators/propose.ts'`,
    '../../operators/propose.ts',
  ],
  ['lib/protocol/a.ts', `const late = import('../../cli/index.ts')`, '../../cli/index.ts'],
  ['lib/protocol/a.ts', `let it: import('rxjs').Observable<1>`, 'types from rxjs'],
  ['lib/protocol/step.ts', `import { a } from './comparison/a.ts'`, './comparison/a.ts'],
  ['lib/protocol/snapshots/a.ts', `import '../comparison/state/a.ts'`, 'comparison/state'],
  ['lib/protocol/snapshots/a.ts', `state.comparison.repair`, 'holds.ts'],
  ['lib/protocol/a.ts', `const { comparison } = state`, 'holds.ts'],
  ['lib/protocol/a.ts', `update(turn, { comparison: {} })`, 'holds.ts'],
  ['lib/protocol/a.ts', `import { a } from './b.js'`, './b.js'],
  ['lib/protocol/a.ts', `import { a } from './comparison/a.ts'`, 'values from ./comparison/a.ts'],
  [
    'lib/protocol/entries/a.ts',
    `import type { A } from '../snapshots/a.ts'`,
    'types from ../snapshots',
  ],
  ['operators/a.ts', `import { file } from '../adapters/storage/file.ts'`, 'adapters/storage'],
  ['operators/a.ts', `import { Packr } from 'msgpackr'`, 'values from msgpackr'],
  ['operators/a.ts', `import { hrtime } from 'node:process'`, 'node:process'],
  [
    'extensions/coordination/a.ts',
    `import { Fifo } from '../../lib/protocol/support/fifo.ts'`,
    'lib/protocol/support/fifo.ts',
  ],
  [
    'extensions/coordination/a.ts',
    `import type { Term } from '../../lib/protocol/types.ts'`,
    'lib/protocol/types',
  ],
  ['adapters/storage/a.ts', `import { step } from '../../lib/protocol/step.ts'`, 'values from'],
  ['adapters/storage/a.ts', `import { raft } from '../../node/main.ts'`, 'values'],
  ['adapters/storage/a.ts', `import { Hono } from 'hono'`, 'hono'],
  [
    'extensions/testing/a.ts',
    `import { file } from '../../adapters/storage/file.ts'`,
    'storage/file.ts',
  ],
  ['extensions/testing/a.ts', `import { readFile } from 'node:fs'`, 'node:fs'],
  ['kv/a.ts', `import { step } from '../lib/protocol/step.ts'`, '../lib/protocol/step.ts'],
  ['kv/a.ts', `import { step } from 'rxraft/lib/protocol/step'`, 'rxraft/lib/protocol/step'],
  ['examples/a.ts', `import { raft } from '../node/main.ts'`, 'main.ts'],
  ['spec/a.ts', `import { step } from 'rxraft/dist/index.js'`, 'rxraft/dist'],
  ['lib/protocol/a.ts', `const now = Date.now()`, "'Date'"],
  ['lib/protocol/a.ts', `const now = new Date()`, "'Date'"],
  ['lib/protocol/a.ts', `const x = { at: performance.now() }`, "'performance'"],
  ['lib/protocol/a.ts', `const roll = () => Math.random()`, "'Math.random'"],
  ['lib/protocol/a.ts', `console.log(1)`, "'console'"],
  ['lib/protocol/a.ts', `process.exit()`, "'process'"],
  ['lib/protocol/a.ts', `setTimeout(() => {}, 1)`, "'setTimeout'"],
  ['lib/protocol/a.ts', `let bytes: Buffer`, "'Buffer'"],
  ['operators/a.ts', `const roll = Math.random`, "'Math.random'"],
  ['operators/a.ts', `const now = { Date }`, "'Date'"],
  ['adapters/transport/a.ts', `setTimeout(() => {}, 1)`, "'setTimeout'"],
  ['extensions/testing/a.ts', `const now = () => Date.now()`, "'Date'"],
  ['lib/protocol/a.ts', `enum Role { Leader }`, 'union of string'],
  ['lib/protocol/a.ts', `export namespace Roles { export const a = 1 }`, 'Use a file'],
  ['kv/a.ts', `export default 1`, 'Export by name'],
  ['tools/bench/a.ts', `export default function run() {}`, 'Export by name'],
  ['node/streams/a/b.ts', `import { raft } from '../../raft.ts'`, 'raft.ts'],
  ['node/calls/a.ts', `import type { A } from '../streams/a.ts'`, 'types from'],
  ['node/machines/a.ts', `import { a } from '../calls/a.ts'`, 'calls/a.ts'],
  ['node/notices/a.ts', `import { a } from '../machines/a.ts'`, 'machines/a.ts'],
  ['operators/engine/a.ts', `import { a } from '../../node/notices/a.ts'`, 'notices/a.ts'],
  [
    'operators/engine/a.ts',
    `import { a } from '../../lib/protocol/membership/a.ts'`,
    'membership/a.ts',
  ],
  ['lib/types/a.ts', `export type * from '../../operators/engine/a.ts'`, 'engine/a.ts'],
  ['extensions/admin/a.ts', `import { a } from '../../kv/a.ts'`, 'kv/a.ts'],
  ['extensions/admin/a.ts', `import { a } from 'rxraft/kv'`, 'rxraft/kv'],
  ['extensions/admin/a.ts', `import { a } from '../../kv/cli/a.ts'`, 'cli/a.ts'],
  ['kv/a.ts', `import type { A } from './cli/a.ts'`, 'cli/a.ts'],
  ['kv/a.ts', `import type { A } from '../cli/a.ts'`, 'cli/a.ts'],
  ['cli/cluster/a.ts', `import { a } from '../../kv/cli/a.ts'`, 'kv/cli/a.ts'],
  ['extensions/replica/rules/a.ts', `let later: Promise<1>`, "'Promise'"],
  ['lib/codec/a.ts', `import { a } from '../../node/a.ts'`, 'node/a.ts'],
  ['operators/a.ts', `import type { A } from '../node/a.ts'`, 'node/a.ts'],
  ['node/a.ts', `import type { A } from '../adapters/a.ts'`, 'adapters/a.ts'],
  ['lib/protocol/a.ts', `import { a } from '../support/a.ts'`, 'support/a.ts'],
  ['lib/table/a.ts', `Date.now()`, "'Date'"],
  ['node/a.ts', `Date.now()`, "'Date'"],
  ['spec/a.ts', `import { a } from '../tools/bench/a.ts'`, 'bench/a.ts'],
  ['tools/rig/a.ts', `import { a } from '../bench/a.ts'`, 'bench/a.ts'],
  ['tools/sim/a.ts', `import { a } from '../../spec/a.ts'`, 'spec/a.ts'],
  ['spec/a.ts', `import { spawn } from 'node:child_process'`, 'rig/child.ts'],
  ['lib/support/monotonic.ts', `Date.now()`, "'Date'"],
] as const

describe('the rules refuse', () => {
  it.each(refused)('in %s: %s', async (path, text, message) => {
    expect(await violations(path, text)).toEqual([expect.stringContaining(message)])
  })
})

/** Path and source text. */
const allowed = [
  [
    'lib/protocol/a.ts',
    `import { last } from './log.ts'; export const Role = { Date: 1 }; last.Date`,
  ],
  ['lib/protocol/a.ts', `const floor = Math.floor(1.5); interface At { performance: number }`],
  ['lib/protocol/step.ts', `import * as comparison from './comparison/hooks.ts'; comparison.a()`],
  ['lib/protocol/holds.ts', `import { a } from './comparison/state/a.ts'; a(state.comparison)`],
  ['operators/a.ts', `import { scan } from 'rxjs'; import { step } from '../lib/protocol/step.ts'`],
  ['adapters/storage/a.ts', `import type { Save } from '../../lib/protocol/storage.ts'`],
  ['adapters/storage/a.ts', `import { type Save } from '../../lib/protocol/storage.ts'`],
  ['adapters/storage/a.ts', `import { StorageError } from '../../lib/protocol/errors.ts'`],
  ['adapters/disk/a.ts', `import { open } from 'node:fs'; import { crc } from './crc.ts'`],
  ['extensions/testing/a.ts', `import { memory } from '../../adapters/storage/memory.ts'`],
  ['kv/a.ts', `import { raft } from 'rxraft'; import { file } from 'rxraft/storage/file'`],
  ['kv/a.ts', `import { Hono } from 'hono'; import { store } from './store.ts'`],
  ['spec/a.ts', `import { step } from '../lib/protocol/step.ts'; const now = Date.now()`],
  [
    'node/calls/a.ts',
    `import { a } from '../../operators/engine/a.ts'; import { b } from '../../lib/codec.ts'`,
  ],
  ['lib/options/a.ts', `import type { A } from '../types/a.ts'`],
] as const

describe('the rules allow', () => {
  it.each(allowed)('in %s: %s', async (path, text) => {
    expect(await violations(path, text)).toEqual([])
  })
})
