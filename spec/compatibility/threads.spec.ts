import { copyFileSync, symlinkSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { startNode } from '../../tools/rig/child.ts'
import { LAST_RELEASE, released, unreleased } from '../../tools/rig/released.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { forTest } from '../support/forTest.ts'

const PROGRAM = fileURLToPath(new URL('threads/program.ts', import.meta.url))

type Crossings = Record<'replica' | 'handle', Record<string, string>>

/** The values that cross as to the release's handle, and not as to its `replica()`, by their reason. */
const ACCEPTED: Readonly<Record<string, readonly string[]>> = {
  'the manual of 0.8 promises the JSON, which only a check must not get': [
    'an id with `toJSON` in a query',
    'an id with `toJSON` in a live query',
    'an id with `toJSON` from a command',
    'an id with `toJSON` from a query',
  ],
}

async function crossingsIn(bundle: string): Promise<Crossings> {
  const directory = newDirectory()
  copyFileSync(bundle, join(directory, 'program.mjs'))
  symlinkSync(resolve('node_modules'), join(directory, 'node_modules'), 'junction')
  const child = forTest(startNode([join(directory, 'program.mjs'), directory]))
  return JSON.parse(await child.line(0)) as Crossings
}

it(`values cross to a replica and a thread as in ${LAST_RELEASE}, and a handle may refuse only one that it changed`, async () => {
  const old = await crossingsIn(await released(PROGRAM, LAST_RELEASE))
  const today = await crossingsIn(await unreleased(PROGRAM, newDirectory()))
  expect(old.handle['a Date in a query']).toContain('1970-01-01T00:00:00.005Z')
  expect(today.replica).toEqual(old.replica)

  const differences = Object.entries(old.replica).flatMap(([name, right]) => {
    const mayFail = old.handle[name] !== right
    const given = today.handle[name]
    return given === right || (mayFail && given === 'fails') ? [] : [{ name, right, given }]
  })
  const accepted = Object.values(ACCEPTED).flat()
  expect(differences.filter(({ name }) => !accepted.includes(name))).toEqual([])
  expect(differences.map(({ name }) => name).sort()).toEqual(accepted.sort())
  for (const name of accepted) expect(today.handle[name], name).toBe(old.handle[name])
})
