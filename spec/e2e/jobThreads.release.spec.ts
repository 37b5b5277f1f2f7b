import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { folderWith, remove, start } from '../docs/run.ts'
import { forTest } from '../support/forTest.ts'

const HANDLER = `
import { isMainThread } from 'node:worker_threads'
import { of } from 'rxjs'
class Card { #pin = 1; has(pin) { return pin === this.#pin } }
export default function resize({ value, progress }) {
  if (value.bytes) return { text: value.bytes.toString(), bytes: value.bytes, url: new URL('a:b') }
  if (value === 'stream') return of(1, 2)
  if (value === 'private') return { card: new Card() }
  progress('begun')
  if (value === 'exit') process.exit(3)
  if (value === 'crash') return new Promise(() => setImmediate(() => { throw new Error('uncaught') }))
  if (value === 'throw') throw Object.assign(new RangeError('too wide'), { code: 'E_WIDE' })
  if (value === 'final') return import('rxraft/coordination').then(({ JobFailed }) => { throw new JobFailed('no') })
  if (value === 'getter') throw { get message() { throw new Error('unreadable') } }
  while (value === 'spin');
  return value === 'unfit' ? resize : [isMainThread]
}`

const PROGRAM = `
import { firstValueFrom, filter } from 'rxjs'
import { combine, raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { coordinate, coordination } from 'rxraft/coordination'

const node = raft({ id: 'a', storage: memory(), machine: combine(coordination) })
const running = node.connect()
const queue = coordinate(node, { grace: 3_600_000 }).queue('q')
const spinning = await queue.add('spin')
const jobs = { missing: await firstValueFrom(queue.work(new URL('./missing.mjs', import.meta.url))).catch((error) => error.code) }
queue.work(new URL('./handler.mjs', import.meta.url)).subscribe()
await firstValueFrom(queue.watch(spinning).pipe(filter(({ progress }) => progress === 'begun')))
await queue.remove(spinning)
for (const value of ['exit', 'crash', 'throw', 'getter', 'final', 'unfit', 'good', 'stream', 'private']) {
  const id = await queue.add(value, { attempts: value === 'final' ? 3 : 1 })
  await queue.result(id).catch(() => {})
  jobs[value] = await queue.get(id)
}
jobs.bytes = await queue.result(await queue.add({ bytes: Buffer.from('a') }))
console.log(JSON.stringify(jobs))
running.unsubscribe()
`

it('a handler in a thread that spins, exits or crashes ends only its thread', async () => {
  const folder = folderWith(PROGRAM)
  writeFileSync(join(folder, 'handler.mjs'), HANDLER)
  onTestFinished(() => remove(folder))
  const child = forTest(start(folder))
  const { code, signal } = await child.exited
  expect([code, signal], child.stderr).toEqual([0, null])
  expect(JSON.parse(child.stdout)).toMatchObject({
    missing: 'config',
    exit: { state: 'failed' },
    crash: { error: 'Error: uncaught' },
    throw: { error: 'RangeError: too wide', failure: { code: 'E_WIDE' } },
    getter: { error: 'Error: unreadable' },
    final: { state: 'failed', attempt: 1 },
    unfit: { state: 'done' },
    good: { result: [false] },
    stream: { result: 2 },
    private: { state: 'done', error: 'Error: TypeError: result.card is no plain data' },
    bytes: { text: 'a', bytes: { type: 'Buffer' }, url: 'a:b' },
  })
})
