// @module-tag search
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, describe, expect, it } from 'vitest'
import { LAST_RELEASE, type Release } from '../../tools/rig/released.ts'
import { importWithDriver } from '../e2e/oldSqlite.ts'
import { LONG, longUnless, RELEASE } from '../support/releaseTier.ts'
import { removeDirectory } from '../support/removeDirectory.ts'
import { BREAKS_OF_08, runsOn07 } from './behaviour/breaksOf08.ts'
import { BREAKS, OTHER_CHANGES } from './behaviour/changesOf07.ts'
import { compare, differenceOf, runBoth, type Change, type Releases } from './behaviour/compare.ts'
import { CORRECTIONS } from './behaviour/corrections.ts'
import { generate } from './behaviour/generate.ts'
import * as today from './behaviour/library.ts'
import type { Library } from './behaviour/machine.ts'
import type { Program } from './behaviour/program.ts'
import { generateServices } from './behaviour/services/generate.ts'
import { seedsOf } from '../support/searches.ts'

const LIBRARY = fileURLToPath(new URL('behaviour/library.ts', import.meta.url))
const [IN_SAMPLE, IN_RELEASE] = [25, 400]
const [SERVICES_IN_SAMPLE, SERVICES_IN_RELEASE] = [8, 200]

const seedsFrom = (first: number, length: number) => Array.from({ length }, (_, i) => first + i)

/** Few seeds end a job while its worker is offline, and then log in again. */
const REPORT_WAITS: Program = {
  ...{ time: 'promises', cluster: 'productionCluster', size: 3, machine: 'jobs', end: 15_000 },
  ...{ proof: 'cookie', options: { forward: true } },
  steps: [
    { at: 1_000, do: 'work', on: 'page', concurrency: 1, takes: 100 },
    { at: 2_000, do: 'addJobs', on: 'b', via: 'add', failures: [0] },
    { at: 2_050, do: 'offline' },
    { at: 2_700, do: 'reconnect' },
    { at: 2_700, do: 'online' },
  ],
}

const folder = mkdtempSync(join(tmpdir(), 'rxraft-behaviour-'))
afterAll(() => removeDirectory(folder))

const libraries = new Map<Release, Library>()

async function libraryOf(release: Release): Promise<Library> {
  if (!libraries.has(release)) {
    const path = join(mkdtempSync(join(folder, release)), 'library.mjs')
    libraries.set(release, await importWithDriver<Library>(LIBRARY, release, path))
  }
  return libraries.get(release)!
}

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

  for (const [kind, programOf, inSample, inRelease] of [
    ['program', generate, IN_SAMPLE, IN_RELEASE],
    ['program with jobs', generateServices, SERVICES_IN_SAMPLE, SERVICES_IN_RELEASE],
  ] as const)
    for (const [i, seed] of seedsOf(inRelease).entries())
      it(
        `behave alike in the ${kind} of seed ${seed}`,
        i < inSample ? longUnless(i < inSample / 4) : RELEASE,
        async () => {
          const report = await compare(releases, programOf(seed), corrections)
          if (report !== undefined)
            expect.fail(`SEED=${seed} differs from ${LAST_RELEASE}:\n${report}`)
        },
      )

  it.for(corrections)('still differ by the correction: $name', RELEASE, async (correction) => {
    const programs = [
      REPORT_WAITS,
      ...seedsFrom(1, SERVICES_IN_RELEASE).map(generateServices),
      ...seedsFrom(1, IN_RELEASE).map(generate),
    ]
    expect(await findNeedOf(correction, corrections, releases, programs)).toBeDefined()
  })
})

describe('0.8 and 0.7', () => {
  const programs = seedsFrom(1, SERVICES_IN_RELEASE).map(generateServices).filter(runsOn07)

  it.for(BREAKS_OF_08)('the programs with jobs find that $name', RELEASE, async (broken) => {
    const releases = { old: await libraryOf('0.7'), next: await libraryOf('0.8') }
    let isFound = false
    for (const program of programs.filter(broken.concerns))
      isFound ||= broken.shows(...(await runBoth(releases, program)))
    expect(isFound).toBe(true)
  })
})

describe('0.7 and 0.6', () => {
  const changes = [...OTHER_CHANGES, ...Object.values(BREAKS)]
  const load = async () => ({ old: await libraryOf('0.6'), next: await libraryOf('0.7') })
  const programsOf06 = (count: number) =>
    seedsFrom(1, count)
      .map(generate)
      .filter(({ options }) => options.pureQueries === undefined)

  it.for(Object.values(BREAKS))('the sample finds that $name', LONG, async (change) => {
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
