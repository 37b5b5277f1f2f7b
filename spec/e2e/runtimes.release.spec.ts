import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { expectNoLoss, expectThreadsToCount, PAGE, useApplication } from './runtimes/cases.ts'
import { NODE } from '../release/wine.ts'
import { PACKAGES } from './runtimes/install.ts'

const cwd = useApplication()

describe.runIf(process.platform === 'linux')('Node.js', () => {
  it('three replicas lose nothing to kill -9', () =>
    expectNoLoss(cwd, ['Node.js', 'Node.js', 'Node.js'], { secret: crypto.randomUUID() }))

  it("the guide's servers in three threads count, and end by themselves", () =>
    expectThreadsToCount(cwd, 'Node.js'))
})

it('the page on runtimes names the versions that are tested', () => {
  for (const [name, { version }] of Object.entries(PACKAGES))
    expect(readFileSync(PAGE, 'utf8')).toContain(`${name} ${version}`)
  expect(readFileSync(PAGE, 'utf8')).toContain(`Node.js ${NODE} for Windows`)
})
