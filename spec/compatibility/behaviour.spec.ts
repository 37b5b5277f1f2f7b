import { fileURLToPath, pathToFileURL } from 'node:url'
import { describe, expect, it } from 'vitest'
import { LAST_RELEASE, released, type Release } from '../../tools/rig/released.ts'
import { RELEASE, releaseUnless } from '../support/releaseTier.ts'
import { BREAKS, OTHER_CHANGES } from './behaviour/changesOf07.ts'
import { compare, differenceOf, runBoth, type Change, type Releases } from './behaviour/compare.ts'
import { CORRECTIONS } from './behaviour/corrections.ts'
import { generate } from './behaviour/generate.ts'
import * as today from './behaviour/library.ts'
import type { Library } from './behaviour/machine.ts'
import type { Program } from './behaviour/program.ts'

const LIBRARY = fileURLToPath(new URL('behaviour/library.ts', import.meta.url))
const [IN_SAMPLE, IN_RELEASE] = [25, 400]

const seedsFrom = (first: number, length: number) => Array.from({ length }, (_, i) => first + i)

const ON_A = { on: 'a', part: 'shop' } as const

/** Few seeds keep a consumer's commits waiting through two transfers. */
const DEPLOY: Program = {
  ...{ time: 'promises', cluster: 'productionCluster', size: 3, machine: 'reducer', end: 3_000 },
  options: { forward: true },
  steps: [
    { at: 0, ...ON_A, do: 'consume', after: 0, results: false, failsFor: 2_000, takes: 0 },
    { at: 700, ...ON_A, do: 'write', via: 'apply', commands: [0, 1, 2] },
    { at: 900, ...ON_A, do: 'operate', via: 'transfer' },
    { at: 1_200, ...ON_A, on: 'b', do: 'operate', via: 'transfer' },
    { at: 1_500, ...ON_A, do: 'write', via: 'propose', commands: [0] },
  ],
}

const libraryOf = async (release: Release) =>
  (await import(pathToFileURL(await released(LIBRARY, release)).href)) as Library

/** Returns the first program that differs by this change, and by no other. */
async function findNeedOf(
  change: Change,
  all: readonly Change[],
  releases: Releases,
  programs: readonly Program[],
): Promise<Program | undefined> {
  const others = all.filter((other) => other !== change)
  for (const program of programs.filter(change.concerns)) {
    const traces = await runBoth(releases, program)
    if (differenceOf(traces, program, others) && !differenceOf(traces, program, all)) return program
  }
  return undefined
}

describe(`this tree and ${LAST_RELEASE}`, async () => {
  const releases = { old: await libraryOf(LAST_RELEASE), next: today }
  const corrections = CORRECTIONS[LAST_RELEASE] ?? []

  for (const [i, seed] of seedsFrom(Number(process.env.SEED ?? 1), IN_RELEASE).entries())
    it(`behave alike in the program of seed ${seed}`, releaseUnless(i < IN_SAMPLE), async () => {
      const report = await compare(releases, generate(seed), corrections)
      if (report !== undefined) expect.fail(`SEED=${seed} differs from ${LAST_RELEASE}:\n${report}`)
    })

  it.for(corrections)('still differ by the correction: $name', RELEASE, async (correction) => {
    const programs = [DEPLOY, ...seedsFrom(1, IN_RELEASE).map(generate)]
    expect(await findNeedOf(correction, corrections, releases, programs)).toBeDefined()
  })
})

describe('0.7 and 0.6', () => {
  const changes = [...OTHER_CHANGES, ...Object.values(BREAKS)]
  const load = async () => ({ old: await libraryOf('0.6'), next: await libraryOf('0.7') })
  const programsOf06 = (count: number) =>
    seedsFrom(1, count)
      .map(generate)
      .filter(({ options }) => options.pureQueries === undefined)

  it.for(Object.values(BREAKS))('the sample finds that $name', async (change) => {
    expect(await findNeedOf(change, changes, await load(), programsOf06(IN_SAMPLE))).toBeDefined()
  })

  it('differ in nothing else', RELEASE, async () => {
    const releases = await load()
    for (const program of programsOf06(IN_RELEASE / 2))
      expect(await compare(releases, program, changes)).toBeUndefined()
  })

  it('a report has the first difference, and a small program', RELEASE, async () => {
    const releases = await load()
    const program = await findNeedOf(BREAKS.marbles, changes, releases, programsOf06(IN_SAMPLE))
    const others = changes.filter((change) => change !== BREAKS.marbles)
    expect(await compare(releases, program!, others)).toMatch(
      /old: +at 0 ms, the test passes\nnew: +at 0 ms, the test fails\nin the program .*\n {2}step 0: .*$/,
    )
  })
})
