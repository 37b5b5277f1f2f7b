import { retry, type Observable } from 'rxjs'
import { beforeEach, expect, it } from 'vitest'
import { Overloaded } from 'rxraft/client'
import { clientMemory, ledgerFor } from '../../../../lib/support/clientMemory.ts'
import { PATHS, VirtualSite } from './virtualSite.ts'

type Page = ReturnType<VirtualSite['client']>

const MIB = 2 ** 20
const COUNT = { type: 'count' }
const used = () => Object.values(clientMemory()).map((share) => share.used)
const open = (options = {}) => VirtualSite.open(PATHS.ip_hash, options)

function watch(values$: Observable<unknown>): unknown[] {
  const seen: unknown[] = []
  values$.subscribe({ next: (it) => seen.push(it), error: (it: unknown) => seen.push(it) })
  return seen
}

beforeEach(() => void Object.assign(clientMemory(), ledgerFor(6 * MIB)))

const GREEDY: [string, number, (page: Page, i: number) => Observable<unknown>][] = [
  ['live queries', 70, (page, i) => page.liveQuery({ ...COUNT, i })],
  ['arguments', 8, (page, i) => page.liveQuery({ ...COUNT, i, text: 'x'.repeat(10_000) })],
  ['results', 8, (page, i) => page.liveQuery({ type: 'text', bytes: 30_000 + i })],
  ['watches of the log', 70, (page) => page.commits(1)],
]

it.for(GREEDY)('%s count, leave room for a small page, and are freed', async ([, length, ask]) => {
  const site = await open({ allow: { query: () => Promise.resolve(true), commits: () => true } })
  const { node } = site.running.get(site.home)!
  await site.settle(node.apply({ type: 'visit' }))
  const [greedy, small] = [site.client(), site.client()]
  const streams = Array.from({ length }, (_, i) => watch(ask(greedy, i)))
  await site.pass(3_000)
  expect(new Set(streams.map((seen) => seen.length > 0))).toEqual(new Set([true, false]))
  const seen = watch(small.liveQuery(COUNT))
  await site.pass(500)
  await site.settle(node.apply({ type: 'append' }))
  expect(await site.settle(small.read(COUNT))).toBe(1)
  await site.pass(500)
  expect(seen).toEqual([0, 1])
  for (const page of [greedy, small]) page.close()
  await site.pass(500)
  expect(used()).toEqual([0, 0, 0])
})

it.for(['connections', 'streams'] as const)(
  'without memory for %s a page gets Overloaded, and recovers when there is room',
  async (use) => {
    const site = await open()
    clientMemory()[use].limit = 0
    const count$ = site.client().liveQuery(COUNT)
    const [once, again] = [watch(count$), watch(count$.pipe(retry()))]
    const own = watch(site.running.get(site.home)!.node.liveQuery(COUNT))
    await site.until(() => once.length > 0)
    expect(once[0]).toBeInstanceOf(Overloaded)
    expect(String(once[0])).toContain('--max-old-space-size')
    clientMemory()[use].limit = MIB
    await site.until(() => again.length > 0)
    expect([again, own]).toEqual([[0], [0]])
  },
)

it('a result counts once, however many pages watch it', async () => {
  const site = await open()
  const text = { type: 'text', bytes: 50_000 }
  const pages = Array.from({ length: 6 }, () => watch(site.client().liveQuery(text)))
  await site.pass(900)
  expect(pages.flat()).toHaveLength(6)
})

it('a heap of 2 GiB has room for 10,000 pages', async () => {
  const { connections, streams } = Object.assign(clientMemory(), ledgerFor(2048 * MIB))
  const site = await open()
  const seen = watch(site.client().liveQuery({ type: 'text', bytes: 2_000 }))
  await site.until(() => seen.length > 0)
  for (const { used, limit } of [connections, streams])
    expect(10_000 * used).toBeLessThan(0.7 * limit)
})

it('a page without room stays offline, and dials ever less often', async () => {
  const site = await open()
  clientMemory().streams.limit = 0
  const page = site.client()
  const states: string[] = []
  page.connection$.subscribe(({ state }) => states.at(-1) === state || states.push(state))
  const seen = watch(page.liveQuery(COUNT).pipe(retry()))
  await site.pass(40_000)
  expect(states).toEqual(['connecting', 'connected', 'offline'])
  expect(site.dials.length).toBeLessThan(12)
  clientMemory().streams.limit = MIB
  await site.until(() => seen.length > 0)
  expect(states.at(-1)).toBe('connected')
})

it('a page that gives up its refused stream is connected again', async () => {
  const site = await open()
  clientMemory().streams.limit = 0
  const page = site.client()
  const states = watch(page.connection$)
  const view = page.liveQuery(COUNT).subscribe()
  await site.pass(3_000)
  view.unsubscribe()
  await site.pass(10_000)
  expect(states.at(-1)).toEqual({ state: 'connected' })
})

it('a crowd that fits is not refused for the memory of its handshakes', async () => {
  const site = await open()
  const pages = Array.from({ length: 12 }, () => watch(site.client().liveQuery(COUNT)))
  await site.until(() => pages.every((seen) => seen.length > 0))
  expect(site.dials).toHaveLength(12)
})
