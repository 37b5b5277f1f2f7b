import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { transform } from 'esbuild'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import packageJson from '../../../package.json' with { type: 'json' }
import { huntInSpec } from '../../../tools/mutants/inSpecs.ts'
import { plant, type Mutant } from '../../../tools/mutants/mutant.ts'
import { testsOf } from '../../../tools/mutants/stages.ts'
import { mutants } from '../../../tools/mutants/table.ts'
import { trial } from '../../../tools/mutants/trial.ts'
import killingSeeds from '../../../tools/mutants/killingSeeds.json' with { type: 'json' }
import { rememberSeed, seedsFor } from '../../../tools/mutants/killingSeeds.ts'
import { parse, type Options } from '../../../tools/mutants/options.ts'
import { unknownNames } from '../../../tools/mutants/unknownNames.ts'

const compiled = async (source: string): Promise<string> =>
  (await transform(source, { loader: 'ts' })).code

/** The numbers of the rows of a table. */
const rowsOf = (file: string): readonly string[] =>
  [...readFileSync(file, 'utf8').matchAll(/^\| (F?\d+) +\|/gm)].map(([, number]) => number!)

describe('the mutants', () => {
  test('are at least twenty, each with a name of its own', () => {
    expect(mutants.length).toBeGreaterThanOrEqual(20)
    expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length)
  })

  test('stand for defects and faults that are in the lists', () => {
    const bugs = rowsOf('docs/internals/known-bugs.md').map((number) => `bug ${number}`)
    const known = new Set<string>([...bugs, ...rowsOf('docs/internals/faults.md')])
    const unknown = mutants.filter((mutant) => !mutant.known.every((line) => known.has(line)))
    expect(unknown.map(({ name }) => name)).toEqual([])
  })

  test.each(mutants)('$name is made from the engine as it is, and compiles', async (mutant) => {
    expect(mutant.file).toMatch(
      /^(lib|operators|node|adapters|extensions\/(replica|coordination|archive))\//,
    )
    const source = readFileSync(mutant.file, 'utf8')
    expect(await compiled(plant(mutant, source))).not.toBe(await compiled(source))
  })
})

describe('a run', () => {
  test('has each mutant in exactly one shard', () => {
    const all = [1, 2, 3].flatMap((i) => (parse(['--shard', `${i}/3`]) as Options).mutants)
    expect([all.length, new Set(all).size]).toEqual([mutants.length, mutants.length])
  })

  test.each(['0/3', '4/3', '3', '1/9999'])('refuses the shard %s', (shard) => {
    expect(() => parse(['--shard', shard])).toThrow(`--shard is ${shard}`)
  })

  test.each([
    [1, 'test:slow'],
    [2, 'test:tools'],
  ] as const)('looks in stage %i with the projects and the filter of %s', (stage, script) => {
    const command = packageJson.scripts[script].split('vitest run ')[1]!
    const words = command.replaceAll('--project ', '--project=').match(/[^ "]+("[^"]+")?/g)!
    const expected = words.map((word) => word.replaceAll('"', ''))
    expect(testsOf(stage, mutants[0]!)).toEqual(expect.arrayContaining(expected))
  })

  test.each([
    [2, [2, 1, 3]],
    [9, [9, 1, 2, 3]],
  ])('tries all other seeds after the recorded seed %i', (seed, expected) => {
    const folder = mkdtempSync(join(tmpdir(), 'rxraft-seeds-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const file = join(folder, 'seeds.json')
    writeFileSync(file, '{ "other": 3 }')
    expect(seedsFor('new', 3, file)).toEqual([1, 2, 3])
    rememberSeed('new', seed, file)
    expect([seedsFor('new', 3, file), seedsFor('other', 1, file)]).toEqual([expected, [3, 1]])
  })

  test('has recorded seeds only for mutants that exist', () => {
    const names = new Set(mutants.map(({ name }) => name))
    expect(Object.keys(killingSeeds).filter((name) => !names.has(name))).toEqual([])
  })

  test.for(['', 'true'])('reads the verdict of a spec with CI=%s', { tags: 'long' }, async (ci) => {
    onTestFinished(() => void vi.unstubAllEnvs())
    vi.stubEnv('CI', ci)
    const mutant = mutants.find(({ name }) => name === 'address-outlives-its-name')!
    const spec = mutant.setting!.spec!
    expect(await huntInSpec([spec], mutant, 200)).toMatchObject({ checker: spec })
  })
})

describe('planting', () => {
  const mutant: Mutant = {
    name: 'off-by-one',
    known: [],
    defect: 'Counts one too many.',
    file: 'lib/protocol/quorum.ts',
    find: 'n + 1',
    replace: "n + '$&'",
  }

  test('replaces the text as it stands', () => {
    expect(plant(mutant, 'let n = n + 1;')).toBe("let n = n + '$&';")
  })

  test('counts a replacement with an unknown name as missed, though it crashes the engine', async () => {
    const stale = { ...mutants[0]!, replace: `renamed(); ${mutants[0]!.replace}` }
    const options = { mutants, seeds: 1, nodes: 3, seconds: 1, limit: 20, workers: 1, json: false }
    const unknown = await unknownNames([mutants[0]!, stale])
    expect([...unknown.keys()]).toEqual([stale])
    const { missed } = await trial(stale, options, unknown.get(stale))
    expect(missed).toBe("its replacement is stale: Cannot find name 'renamed'.")
  })

  test.each(['let n = n + 2;', 'let n = n + 1 + n + 1;'])(
    'refuses a stale mutant: %s',
    (source) => {
      expect(() => plant(mutant, source)).toThrow('mutant off-by-one is stale')
    },
  )
})
