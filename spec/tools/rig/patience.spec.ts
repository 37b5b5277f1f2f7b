import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { startNode } from '../../../tools/rig/child.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { lostAt } from '../../../tools/rig/host/clock.ts'
import { startPatience } from '../../../tools/rig/host/patience.ts'
import { forTest } from '../../support/forTest.ts'
import { countBlockedTime, hostNow } from '../../support/patience.ts'

const isLinux = process.platform === 'linux'

const isStopped = (pid: number | undefined): boolean =>
  /\) T /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))

it.for([
  ['an idle host loses no time', 60, 1, 0],
  ['a host with four threads for each core loses three quarters', 60, 0.25, 45],
  ['a pause counts for 100 ms', 6_100, 1, 6_000],
  ['a pause of a busy host counts for less', 6_100, 0.5, 6_050],
] as const)('%s', ([, passed, rate, lost]) => {
  expect(lostAt(1_000 + passed, { at: 1_000, lost: 7, rate })).toBe(7 + lost)
})

/** Waits 200 ms in each way. Reports after 400 ms of real time, and again when all waits have ended. */
const WAITS = `
  const say = (it) => require('fs').writeSync(1, JSON.stringify(it) + '\\n')
  const [begun, date, real] = [performance.now(), Date.now(), process.uptime()]
  const ways = {
    timeout: (done) => setTimeout(done, 200),
    refreshed: (done) => setTimeout(done, 200).refresh(),
    interval: (done) => { const it = setInterval(() => done(clearInterval(it)), 200) },
    promise: (done) => require('timers/promises').setTimeout(200).then(done),
    socket: (done) => new (require('net').Socket)().setTimeout(200, done),
    signal: (done) => AbortSignal.timeout(200).addEventListener('abort', done),
  }
  const ended = {}
  for (const [name, wait] of Object.entries(ways)) wait(() => (ended[name] = performance.now() - begun))
  const cancelled = setTimeout(() => (ended.cancelled = 0), 200)
  const report = () => say({ ended, passed: [performance.now() - begun, Date.now() - date] })
  const poll = (isDone, then) => (isDone() ? then() : setTimeout(poll, 1, isDone, then))
  poll(() => process.uptime() > real + 0.4, () => {
    clearTimeout(cancelled)
    report()
    poll(() => Object.keys(ways).every((name) => name in ended), report)
  })`

interface Report {
  readonly ended: Record<string, number>
  readonly passed: readonly number[]
}

it.skipIf(!isLinux).for([
  ['a child', WAITS],
  ['a thread', `new worker_threads.Worker(${JSON.stringify(WAITS)}, { eval: true })`],
  [
    'a grandchild',
    `child_process.execFileSync(process.execPath, ['-e', ${JSON.stringify(WAITS)}], { stdio: 'inherit' })`,
  ],
] as const)(
  'no wait of %s ends while the clock stands, and each ends afterwards',
  async ([, program]) => {
    const directory = mkdtempSync(join(tmpdir(), 'rxraft-patience-'))
    onTestFinished(() => rmSync(directory, { recursive: true }))
    const { env, timekeeper } = await startPatience(directory)
    forTest(timekeeper).signal('SIGSTOP')
    await eventually(() => isStopped(timekeeper.process.pid), 'the clock to stand')
    const child = forTest(startNode(['-e', program], { env: { ...process.env, ...env } }))

    const during = JSON.parse(await child.line(0)) as Report
    expect(during.ended).toEqual({})
    expect(Math.max(...during.passed)).toBeLessThanOrEqual(101)

    timekeeper.signal('SIGCONT')
    const { ended } = JSON.parse(await child.line(1)) as Report
    expect(Object.keys(ended).sort()).toEqual([
      'interval',
      'promise',
      'refreshed',
      'signal',
      'socket',
      'timeout',
    ])
    expect(Math.min(...Object.values(ended))).toBeGreaterThan(190)
  },
)

/** Blocks the event loop until `now` has moved on by 300 ms. Returns what the clocks have counted. */
function block(now: () => number): number[] {
  const [begun, date, end] = [performance.now(), Date.now(), now() + 300]
  while (now() < end) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10)
  return [performance.now() - begun, Date.now() - date]
}

describe('the event loop of a spec', () => {
  it('counts for a hundredth while it is blocked', () => {
    const real = () => process.uptime() * 1000
    const begun = real()
    expect(Math.max(...block(real))).toBeLessThanOrEqual(11 + (real() - begun) / 100)
  })

  describe('that is about time', () => {
    countBlockedTime()

    it('counts in full, as far as the host has served it', () => {
      expect(Math.min(...block(hostNow))).toBeGreaterThanOrEqual(298)
    })
  })
})

/** Starts timers while time gets lost, and prints the order in which they end. */
const MANY_TIMERS = `
  const time = globalThis[Symbol.for('rxraft.spec.time')]
  const ended = []
  let lost = 0
  time.lost = () => lost
  ;(function start(i) {
    setTimeout(() => ended.push(i) === 300 && console.log(ended.join()), 20)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 0.3)
    lost += 0.2
    if (i < 299) setImmediate(start, i + 1)
  })(0)`

it('timers of one length end in the order of their starts', async () => {
  const child = forTest(startNode(['-e', MANY_TIMERS]))
  expect(await child.line(0)).toBe(Array.from({ length: 300 }, (_, i) => i).join())
})

/** Clears a timer while it waits on for lost time, and prints whether its work was collected. */
const CLEARED_TIMER = `
  const time = globalThis[Symbol.for('rxraft.spec.time')]
  let lost = 0
  time.lost = () => lost
  const timers = []
  const work = new WeakRef(() => {})
  timers.push(setTimeout(work.deref(), 5))
  lost = 60_000
  const clear = () => (clearTimeout(timers.pop()), setImmediate(() => (gc(), console.log(!work.deref()))))
  ;(function poll() { timers[0]._repeat ? clear() : setTimeout(poll, 1) })()`

it('a timer that is cleared while it waits on keeps nothing alive', async () => {
  const child = forTest(startNode(['--expose-gc', '-e', CLEARED_TIMER]))
  expect(await child.line(0)).toBe('true')
})
