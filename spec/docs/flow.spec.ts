// Runs the guide's recipe for jobs that wait for other jobs, with other systems that fail in each way.
import { expect, it, onTestFinished } from 'vitest'
import { forTest } from '../support/forTest.ts'
import { longUnless } from '../support/releaseTier.ts'
import { blocksOf } from './blocks.ts'
import { folderWith, remove, start } from './run.ts'

const { code } = blocksOf('docs/guide/queues.md').find(({ code }) => code.includes('const STEPS'))!
const RECIPE = code.slice(0, code.indexOf('// Call your other systems'))

const HOUR = 3_600_000
const CONFIRMED = ['confirm']
const UNDONE = ['undo charge', 'undo reserve', 'undo ship']

/** Prints the endings that have run, once no step and no ending is left. */
const programWith = (ship: string, timeout: number): string => `
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs'
${RECIPE.replace('timeout: 1000', `timeout: ${timeout}`)}
const crash = () => new Promise(() => process.kill(process.pid, 'SIGKILL'))
const isFirst = () => !existsSync('seen') && !writeFileSync('seen', '')
async function perform({ step }) {
  if (step === 'ship') { ${ship} }
  if (!STEPS.includes(step)) appendFileSync('endings', step + '\\n')
}
await node.ready()
await node.apply({ type: 'place', order: 'A1' })
for (;;) {
  const { waiting, running, done } = await endings.counts()
  const left = await steps.counts()
  if (done > 0 && waiting + running + left.waiting + left.running + left.failed === 0) break
  await new Promise((resolve) => setTimeout(resolve, 50))
}
console.log(readFileSync('endings', 'utf8').trim())
await node.leave()`

const CRASH_AFTER_REPORT = `if (isFirst())
  await node.apply({ type: 'ended', order: 'A1', step, isDone: true }).then(crash)`

const CASES = [
  ['succeeds', '', HOUR, 0, CONFIRMED],
  ['throws once', "if (isFirst()) throw new Error('busy')", HOUR, 0, CONFIRMED],
  ['crashes after its report', CRASH_AFTER_REPORT, HOUR, 1, CONFIRMED],
  ['always throws', "throw new Error('down')", HOUR, 0, UNDONE],
  ['always times out', 'await new Promise(() => {})', 1000, 0, UNDONE],
  ['always crashes its process', 'await crash()', HOUR, 3, UNDONE],
] as const

async function expectEnding([, ship, timeout, crashes, ending]: (typeof CASES)[number]) {
  const folder = folderWith(programWith(ship, timeout))
  onTestFinished(() => remove(folder))
  for (let i = 0; i < crashes; i++)
    expect(await forTest(start(folder)).exited).toMatchObject({ signal: 'SIGKILL' })
  const last = forTest(start(folder))
  expect(await last.exited, last.output()).toMatchObject({ code: 0 })
  // A crash can repeat a job, but it adds no other one.
  const ran = last.stdout.trim().split('\n')
  expect(crashes > 0 ? [...new Set(ran)] : ran).toEqual(ending)
}

// These wait for whole timeouts.
for (const one of CASES)
  it(
    `an order ends in one way if a step ${one[0]}`,
    longUnless(!/always (times|crashes)/.test(one[0])),
    () => expectEnding(one),
  )
