import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { freePort } from '../../../tools/rig/ports.ts'
import { forTest } from '../../support/forTest.ts'
import { removeDirectory } from '../../support/removeDirectory.ts'
import { LONG } from '../../support/releaseTier.ts'

/** What dies during V8's incremental marking counts as alive. On a starved host that takes so long that it doubles the heap. */
const ONLY_LIVE_DATA = '--no-incremental-marking'

async function outcomesOf(argumentsFor: (program: string, values: string[]) => string[]) {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-heap-'))
  onTestFinished(() => removeDirectory(directory))
  const program = compile('spec/node/machines/smallHeapProcess.ts', { rxraft: 'dist' })
  const values = [directory, String(await freePort())]
  const child = forTest(startNode([ONLY_LIVE_DATA, ...argumentsFor(program, values)]))
  for (let i = 0; (await child.line(i)) !== 'end';) i++
  return child.lines().slice(0, -1)
}

it(
  'a server with a small heap refuses one large command, and lives through many',
  LONG,
  async () => {
    expect(
      await outcomesOf((program, values) => ['--max-old-space-size=40', program, ...values]),
    ).toEqual([
      'apply: refused above 5 MiB',
      'propose: refused above 5 MiB',
      'submit: refused above 5 MiB',
      'a schema: refused above 5 MiB',
      'a client: refused above 5 MiB',
      'a question: refused above 1.25 MiB',
      'many callers: 12',
      'history: 12',
      'commitsFrom: 12',
      'follow: 12',
      "a client's commits: 12",
      'a consumer: 12',
      'idle consumers: 12',
      'many calls of a client: 12',
      'a slow schema: overloaded',
      'an entry of a larger server: 1500',
      'the largest command: 240000',
      'a replay: true',
      'a database: 12',
    ])
  },
)

it('a worker thread has the limit of its own heap', async () => {
  const outcomes = await outcomesOf((program, values) => {
    const resourceLimits = { maxOldGenerationSizeMb: 40 }
    const options = { execArgv: [], workerData: [...values, 'apply'], resourceLimits }
    return [
      '-e',
      `new worker_threads.Worker(${JSON.stringify(program)}, ${JSON.stringify(options)})`,
    ]
  })
  expect(outcomes).toEqual(['apply: refused above 5 MiB'])
})

it('a heap of 128 MiB takes 420,000 empty objects: with a subscriber, with a schema, and from a client', async () => {
  const only = 'the largest command'
  expect(
    await outcomesOf((program, values) => ['--max-old-space-size=128', program, ...values, only]),
  ).toEqual([`${only}: ${3 * 420_000}`])
})
