import { firstValueFrom } from 'rxjs'
import { memory } from 'rxraft/storage/memory'
import { afterEach, describe, expect, it } from 'vitest'
import {
  recordsByAge,
  recordOf,
  NO_RECORDS,
  addRecord,
} from '../../../kv/store/idempotencyRecords.ts'
import { createGuard } from '../../../extensions/admin/access/guard.ts'
import { store } from '../../../kv/store/machine.ts'
import type { Store } from '../../../kv/store/state.ts'
import type { Command, Outcome, Write } from '../../../kv/store/types.ts'
import { snapshotPieces, withPiece } from '../../../kv/store/snapshot.ts'
import { cluster } from '../cluster.ts'
import {
  assentAtFirst,
  aText,
  containing,
  start,
  stopAll,
  stuck,
  type Running,
} from '../support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

afterEach(stopAll)

const put = (key: string, value: string, condition: Write[2 | 3] = null): Write =>
  ['put', key, Buffer.from(value), condition] as Write

const once = (name: string, write: Write, digest = JSON.stringify(write)): Command => [
  'once',
  name,
  digest,
  write,
]

/** Applies commands at indexes and terms 1, 2, 3 … */
function play(commands: readonly Command[], from = store.initial) {
  let state = from
  const results = commands.map((command) => {
    const index = state.index + 1
    const [next, result] = store.apply(state, command, { index, term: index * 10 })
    state = next
    return result
  })
  return { state, results }
}

const versionOf = (state: typeof store.initial, key: string): number | undefined =>
  store.query!(state, { type: 'get', key }).items[0]?.version

describe('a command with an idempotency key', () => {
  it('a repeated command is applied once, and has the same result again', () => {
    const { state, results } = play([
      once('n', put('x', '1')),
      put('x', '2'),
      once('n', put('x', '1')),
    ])
    const first = { index: 1, term: 10 }
    expect(results).toEqual([
      { ok: true, version: 1 },
      { ok: true, version: 2 },
      { ok: true, version: 1, first },
    ])
    expect(versionOf(state, 'x')).toBe(2)
    expect(state.index).toBe(3)
  })

  it('a repeated command fails as it did at first, whatever has changed since', () => {
    const absent = once('n', put('x', '2', 'absent'))
    const { results } = play([put('x', '1'), absent, ['delete', 'x', null], absent])
    expect(results[1]).toEqual({ ok: false, reason: 'condition', version: 1 })
    expect(results[3]).toEqual({ ...results[1], first: { index: 2, term: 20 } })
  })

  it('a command is refused if another one has its idempotency key, and changes nothing', () => {
    const { state, results } = play([once('n', put('x', '1')), once('n', put('x', '2'))])
    expect(results[1]).toEqual({ ok: false, reason: 'reused', version: 0 })
    expect(versionOf(state, 'x')).toBe(1)
  })

  it('a command that throws does not use up its idempotency key', () => {
    const wrong = once('n', ['touch', 'x'] as unknown as Write)
    expect(() => play([wrong])).toThrow('touch')
  })

  it('idempotency keys are part of snapshots', () => {
    const { state } = play([once('n', put('x', '1'))])
    const restored = [...snapshotPieces(state)]
      .map((piece) => structuredClone(piece))
      .reduce<Store>(withPiece, store.initial)
    const { results } = play([once('n', put('x', '1'))], restored)
    expect(results[0]).toEqual({ ok: true, version: 1, first: { index: 1, term: 10 } })
  })
})

describe('idempotency records', () => {
  const outcome: Outcome = { ok: true, version: 1 }
  const after = (...names: string[]) =>
    names.reduce(
      (answers, name, i) =>
        addRecord(answers, name, { digest: '', outcome, at: { index: 35 + i, term: 1 } }, 3),
      NO_RECORDS,
    )

  it('only the newest idempotency records are kept, in the order of the log', () => {
    const answers = after('d', 'a', 'c', 'b')
    expect([...recordsByAge(answers)].map(([name]) => name)).toEqual(['a', 'c', 'b'])
    expect(recordOf(answers, 'd')).toBeUndefined()
    expect(recordOf(answers, 'a')).toMatchObject({ outcome })
    expect(answers.size).toBe(3)
  })
})

/** Starts a server that leads, and returns a function that writes with an idempotency key. */
async function leading(...args: Parameters<typeof start>) {
  const running = await start(...args)
  await eventually(async () => (await running.ask('/readyz')).status === 200 || undefined)
  return { ...running, keyed: keyed(running) }
}

const keyed =
  ({ put }: Pick<Running, 'put'>) =>
  (key: string, body: string, name: string, more: Record<string, string> = {}) =>
    put(key, body, { 'idempotency-key': name, ...more })

describe('Idempotency-Key', () => {
  it('a request with an Idempotency-Key is applied once, and repeating it returns the first response', async () => {
    const { keyed, put, ask } = await leading()
    const first = await keyed('x', '1', 'k')
    expect(first.status).toBe(200)
    expect(first.headers['idempotent-replayed']).toBeUndefined()
    await put('x', '2')
    const again = await keyed('x', '1', 'k')
    expect(again).toMatchObject({ status: 200, headers: { 'idempotent-replayed': 'true' } })
    expect(again.json).toEqual(first.json)
    expect((await ask('/kv/x')).text).toBe('2')
  })

  it('an Idempotency-Key also works for failed requests and for DELETE', async () => {
    const { keyed, put, ask } = await leading()
    const { index } = (await put('x', '1')).json
    const failed = await keyed('x', '2', 'k', { 'if-none-match': '*' })
    expect(failed).toMatchObject({ status: 412, json: { version: index } })
    const remove = () => ask('/kv/x', { method: 'DELETE', headers: { 'idempotency-key': 'd' } })
    const removed = await remove()
    expect(removed.status).toBe(200)
    expect((await remove()).json).toEqual(removed.json)
    const still = await keyed('x', '2', 'k', { 'if-none-match': '*' })
    expect(still).toMatchObject({ status: 412, json: { version: index } })
    const absent = () => ask('/kv/y', { method: 'DELETE', headers: { 'idempotency-key': 'e' } })
    expect((await absent()).status).toBe(404)
    await put('y', '1')
    expect((await absent()).status).toBe(404)
    expect((await ask('/kv/y')).text).toBe('1')
  })

  it('an Idempotency-Key for another method, key, value or condition is answered with 422', async () => {
    const { keyed, ask } = await leading()
    await keyed('x', '1', 'k')
    const reused = { status: 422, json: { error: 'idempotency-key-reused', message: aText } }
    expect(await keyed('y', '1', 'k')).toMatchObject(reused)
    expect(await keyed('x', '2', 'k')).toMatchObject(reused)
    expect(await keyed('x', '1', 'k', { 'if-match': '*' })).toMatchObject(reused)
    const headers = { 'idempotency-key': 'k' }
    expect(await ask('/kv/x', { method: 'DELETE', headers })).toMatchObject(reused)
    expect((await keyed('x', '1', 'k')).status).toBe(200)
  })

  it('a refused request does not use up its Idempotency-Key', async () => {
    const { keyed } = await leading({ service: { maxValueBytes: 3 } })
    expect((await keyed('x', '1234', 'k')).status).toBe(413)
    expect((await keyed('x', '123', 'k')).status).toBe(200)
  })

  it('an Idempotency-Key has 1 to 255 characters', async () => {
    const { keyed } = await leading()
    expect((await keyed('x', '1', 'k'.repeat(255))).status).toBe(200)
    const refused = {
      status: 400,
      json: { error: 'bad-idempotency-key', message: containing('255') },
    }
    expect(await keyed('x', '1', 'k'.repeat(256))).toMatchObject(refused)
    expect(await keyed('x', '1', '')).toMatchObject(refused)
    expect(await keyed('x', '1', 'k\u00e9')).toMatchObject(refused)
  })

  it('requests with one Idempotency-Key that are sent together make one change and one event [F45]', async () => {
    const { keyed, node, history } = await leading()
    const replies = await Promise.all([1, 2, 3, 4].map(() => keyed('x', '1', 'k')))
    expect(new Set(replies.map(({ json }) => json.index)).size).toBe(1)
    await keyed('y', '2', 'l')
    const changes = [0, 1, 2].map((i) => history.at(i)?.key)
    expect(changes).toEqual(['x', 'y', undefined])
    expect(node.history(1).length).toBe(5)
  })

  it('an Idempotency-Key survives a restart, in the snapshot and in the log', async () => {
    const storage = memory()
    const before = await leading({ storage })
    const one = await before.keyed('x', '1', 'k')
    await firstValueFrom(before.node.snapshot())
    const two = await before.keyed('x', '2', 'l')
    before.stop()
    const { keyed, ask } = await leading({ storage })
    expect((await keyed('x', '1', 'k')).json).toEqual(one.json)
    expect((await keyed('x', '2', 'l')).json).toEqual(two.json)
    expect((await ask('/kv/x')).text).toBe('2')
  })

  it('a new leader knows an Idempotency-Key', async () => {
    const servers = await cluster('abc')
    const first = await servers.leader()
    const one = await keyed(first)('x', '1', 'k')
    expect((await first.ask('/transfer', { method: 'POST' })).status).toBe(200)
    const second = await servers.leader()
    expect(second.url).not.toBe(first.url)
    await eventually(async () => (await second.put('x', '2')).status === 200 || undefined)
    expect((await keyed(second)('x', '1', 'k')).json).toEqual(one.json)
    expect((await second.ask('/kv/x')).text).toBe('2')
  })

  it('after an unknown outcome, the request can be repeated with its Idempotency-Key [F42]', async () => {
    const running = await start({ ...stuck(assentAtFirst), proposeTimeout: 200 })
    await eventually(async () => (await running.ask('/status')).json.role === 'leader' || undefined)
    expect(await keyed(running)('x', 'x', 'k')).toMatchObject({
      status: 504,
      headers: { 'retry-after': '1' },
      json: { outcome: 'unknown', repeatable: true, message: containing('Idempotency-Key') },
    })
    const { json } = await running.put('x', 'x')
    expect(json.repeatable).toBeUndefined()
  })
})

describe('Idempotency-Key of tokens with a prefix', () => {
  const service = {
    guard: createGuard(({ headers }) => ({ role: 'write', prefix: headers.from ?? '' })),
  }
  const as = (running: Running, prefix: string, key: string, value = '1') =>
    keyed(running)(key, value, 'k'.repeat(255), { from: prefix })
  const isReplay = { status: 200, headers: { 'idempotent-replayed': 'true' } }

  it('tenants do not share a text, and each may use it once', async () => {
    const running = await leading({ service })
    for (const prefix of ['', 'shop/', 'pay/']) {
      const key = `${prefix}17`
      expect((await as(running, prefix, key)).status).toBe(200)
      expect(await as(running, prefix, key)).toMatchObject(isReplay)
      expect((await as(running, prefix, key, '2')).status).toBe(422)
    }
  })

  it.each([
    ['', 'shop/'],
    ['shop/', ''],
    ['shop/', 'shop/eu/'],
  ])('a write of %j is not repeated by %j, as after an upgrade or a new token', async (a, b) => {
    const running = await leading({ service })
    const { json } = await as(running, a, 'shop/eu/17')
    expect(await as(running, b, 'shop/eu/17')).toMatchObject({ ...isReplay, json })
  })
})
