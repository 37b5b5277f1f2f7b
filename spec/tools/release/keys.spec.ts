import { expect, it } from 'vitest'
import { checksOf } from '../../../tools/release/checks.ts'
import { Inputs } from '../../../tools/release/inputs.ts'
import { keysOf, seedOf } from '../../../tools/release/keys.ts'
import { isSpec, Reach } from '../../../tools/release/reach.ts'
import { Tree } from '../../../tools/release/tree.ts'
import { mutants } from '../../../tools/mutants/table.ts'
import { Repository, type Files } from './repository.ts'

const [PLAIN, SHARED, NAMED] = [
  'spec/a/plain.spec.ts',
  'spec/b/shared.spec.ts',
  'spec/b/named.spec.ts',
]
const [PROCESS, INSTALL] = ['spec/a/one.release.spec.ts', 'spec/release/install.spec.ts']

const PROJECT: Files = {
  'lib/step.ts': '',
  'package-lock.json': '',
  'docs/guide.md': '',
  '.github/workflows/ci.yml': '',
  'tools/sim/main.ts': '',
  'tools/mutants/index.ts': `export const spec = '${NAMED}'`,
  'spec/support/fixture.json': '',
  [PLAIN]: '',
  [SHARED]: '',
  [NAMED]: '',
  [PROCESS]: "import '../b/shared.spec.ts'",
  [INSTALL]: '',
}

const GATES = ['ci', 'stage2']
const MUTANTS = [1, 2, 3, 4, 5, 6, 7, 8].map((shard) => `mutants-${shard}`)
const TOOLS = ['seeds', 'protocol-seeds', 'application-seeds', 'replica-seeds', 'deploys', 'disks']
const READERS = [...GATES, ...MUTANTS, 'sizes', PLAIN, SHARED, NAMED, PROCESS, INSTALL]
const ALL = [...READERS, ...TOOLS, 'package', 'workflows']

function keysAtHead({ root }: Repository) {
  const tree = new Tree(root, 'HEAD')
  const inputs = new Inputs(tree)
  const seed = seedOf(inputs)
  return {
    seed,
    keys: new Map(checksOf(tree.paths, seed).flatMap((it) => [...keysOf(it, inputs)])),
  }
}

function effectOf(change: Files, project = PROJECT) {
  const repository = new Repository()
  repository.commit(project)
  const before = keysAtHead(repository)
  repository.commit(change)
  const { seed, keys } = keysAtHead(repository)
  const repeated = [...keys.keys()].filter((name) => keys.get(name) !== before.keys.get(name))
  return { repeated: repeated.sort(), hasNewSeeds: seed !== before.seed }
}

it.each<[string, Files, string[], boolean]>([
  ['nothing', {}, [], false],
  ['the record', { '.ci/release-record': 'new' }, [], false],
  ['a spec', { [INSTALL]: 'mended' }, [...GATES, INSTALL], false],
  ['a spec that another imports', { [SHARED]: 'mended' }, [...GATES, SHARED, PROCESS], false],
  ['a spec that a mutant names', { [NAMED]: 'mended' }, [...GATES, NAMED, ...MUTANTS], false],
  ['the list of specs', { [PLAIN]: null }, READERS.filter((it) => it !== PLAIN), false],
  ['a fixture', { 'spec/support/fixture.json': '{}' }, READERS, false],
  ['the manual', { 'docs/guide.md': 'new' }, [...READERS, 'package', 'workflows'], false],
  ['a tool', { 'tools/sim/main.ts': 'new' }, ALL, false],
  ['an unknown file', { 'unknown/file': 'new' }, ALL, false],
  ['the product', { 'lib/step.ts': 'new' }, ALL, true],
  ['a name in the product', { 'lib/step.ts': null, 'lib/turn.ts': '' }, ALL, true],
  ['a dependency', { 'package-lock.json': 'new' }, ALL, true],
])(
  'a commit that changes %s repeats the checks that can read it',
  (_, change, repeated, hasNewSeeds) => {
    expect(effectOf(change)).toEqual({ repeated: [...repeated].sort(), hasNewSeeds })
  },
)

it.each([
  ["import '../b/shared.spec.ts'", true],
  ["import './helper.ts'", true],
  ["start('spec/a/helper.ts')", true],
  ['await import(`../b/${name}.spec.ts?copy`)', true],
  ["run('npx vitest run spec/b/shared.spec.ts --bail')", true],
  ["run('npx vitest run spec/b')", true],
  ['read(`${root}/spec/b/${name}`)', true],
  ["list('spec')", true],
  ["list('../b')", true],
  ["names.filter((it) => it.endsWith('.spec.ts'))", true],
  ['names.filter((it) => /\\.spec\\.ts$/.test(it))', true],
  ['// spec/b/shared.spec.ts has the other cases.', false],
  ["import '../b/named.spec.ts'", false],
  ["list('spec/support')", false],
  ["tcp({ cluster: 'spec' })", false],
])('a spec with %s is repeated when spec/b/shared.spec.ts changes: %s', (code, isRepeated) => {
  const project = { ...PROJECT, [PLAIN]: code, 'spec/a/helper.ts': `read('${SHARED}')` }
  expect(effectOf({ [SHARED]: 'mended' }, project).repeated.includes(PLAIN)).toBe(isRepeated)
})

it('each spec file of this project is in exactly one check', () => {
  const { paths } = new Tree('.', 'HEAD')
  const groups = checksOf(paths, 1).flatMap((check) => ('specs' in check ? [check.specs] : []))
  expect(groups.flat().sort()).toEqual(paths.filter((it) => it.endsWith('.spec.ts')).sort())
  expect(groups).not.toContainEqual([])
})

it('the inputs of the mutants have each spec that one of them names, and few others', () => {
  const tree = new Tree('.', 'HEAD')
  const reached = [...new Reach(tree).from('tools/mutants/index.ts')].filter(isSpec)
  const named = mutants.flatMap(({ setting }) => setting?.spec ?? [])
  expect(named.filter((spec) => tree.paths.includes(spec) && !reached.includes(spec))).toEqual([])
  expect(reached.length).toBeLessThan(tree.paths.filter(isSpec).length / 2)
})
