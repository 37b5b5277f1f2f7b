import { firstValueFrom, take, toArray } from 'rxjs'
import { connect as connectTo } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished } from 'vitest'
import { raft } from '../../node/main.ts'
import { clientService } from '../../kv/clients/clientService.ts'
import { connect, ConditionFailed, type Change } from '../../kv/connect.ts'
import { ChangeBuffer } from '../../kv/changes/changeBuffer.ts'
import { store } from '../../kv/store/machine.ts'
import type { Command } from '../../kv/store/types.ts'
import { eventually } from '../../tools/rig/eventually.ts'

/** Starts a store of one server with a port for clients. */
async function open(limits = {}) {
  const node = raft({
    id: 'a',
    machine: store,
    heartbeat: 5,
    electionTimeout: [10, 20],
    storage: memory(),
  })
  const history = new ChangeBuffer(node, limits)
  let address: string | undefined
  const serving = serveClients(node, {
    cluster: 'rxraft',
    listen: '127.0.0.1:0',
    ...clientService(node, history, 1000),
  }).subscribe(({ message }) => (address = /[\d.]+:\d+$/.exec(message)?.[0] ?? address))
  const running = node.connect()
  const servers = [await eventually(() => address)]
  const client = connect({ servers })
  const raw = connectTo({ servers, cluster: 'rxraft', machine: store })
  onTestFinished(() => {
    client.close()
    raw.close()
    serving.unsubscribe()
    running.unsubscribe()
  })
  const put = (key: string, value: string) => firstValueFrom(client.put(key, value))
  const get = (key: string) => firstValueFrom(client.get(key))
  return { node, client, raw, put, get }
}

const text = (bytes: Uint8Array | undefined): string => new TextDecoder().decode(bytes)

it('a value can be read with its version until it is deleted', async () => {
  const { client, put, get } = await open()
  const version = await put('greeting', 'hello')
  const item = await get('greeting')
  expect(item).toMatchObject({ key: 'greeting', version })
  expect(text(item?.value)).toBe('hello')
  expect(await firstValueFrom(client.delete('greeting'))).toBe(true)
  expect(await get('greeting')).toBeUndefined()
  expect(await firstValueFrom(client.delete('greeting'))).toBe(false)
})

it('connection$ follows the connection until the client is closed', async () => {
  const { client, put } = await open()
  const seen = firstValueFrom(client.connection$.pipe(toArray()))
  await put('a', '1')
  client.close()
  expect((await seen).map(({ state }) => state)).toEqual(['connecting', 'connected', 'closed'])
})

it('a failed condition is an error with the current version', async () => {
  const { client, put } = await open()
  const version = await put('a', '1')
  const absent$ = client.put('a', '2', { if: 'absent' })
  await expect(firstValueFrom(absent$)).rejects.toThrow(ConditionFailed)
  await expect(firstValueFrom(absent$)).rejects.toThrow(`"a" has version ${version}`)
  const later = await firstValueFrom(client.put('a', '2', { if: version }))
  await expect(firstValueFrom(client.delete('a', { if: version }))).rejects.toMatchObject({
    code: 'condition-failed',
    version: later,
    outcome: 'none',
  })
})

it('keys are listed in order, page by page', async () => {
  const { client, put } = await open()
  for (const key of ['b', 'ab', 'aa', 'ac']) await put(key, key)
  const first = await firstValueFrom(client.list('a', { limit: 2 }))
  expect(first).toMatchObject({ items: [{ key: 'aa' }, { key: 'ab' }], more: true })
  const rest = await firstValueFrom(client.list('a', { after: 'ab' }))
  expect(rest).toMatchObject({ items: [{ key: 'ac' }], more: false })
})

it('a watch emits past and future changes of its keys, and no failed writes', async () => {
  const { client, put } = await open()
  const first = await put('a1', 'x')
  await put('b', 'x')
  const past = firstValueFrom(client.watch('a', 1).pipe(take(3), toArray()))
  await firstValueFrom(client.put('a1', 'y', { if: 'absent' })).catch(() => undefined)
  const second = await put('a2', 'z')
  await firstValueFrom(client.delete('a1'))
  expect(await past).toMatchObject([
    { type: 'put', key: 'a1', version: first },
    { type: 'put', key: 'a2', version: second },
    { type: 'delete', key: 'a1' },
  ])
})

it('a watch without an index emits only new changes', async () => {
  const { client, put, get } = await open()
  await put('a', 'before')
  const seen: Change[] = []
  client.watch('').subscribe((change) => seen.push(change))
  await get('a')
  const version = await put('a', 'after')
  await eventually(() => seen.length > 0 || undefined)
  expect(seen.map((change) => change.version)).toEqual([version])
})

it('a watch of changes that are no longer kept errors with the first index that is', async () => {
  const { client, put } = await open({ changes: 2 })
  const versions = []
  for (const key of ['a', 'b', 'c']) versions.push(await put(key, key))
  await expect(firstValueFrom(client.watch('', 1))).rejects.toMatchObject({
    code: 'compacted',
    index: 1,
    firstIndex: versions[0]! + 1,
  })
})

const bytes = new Uint8Array([1])

it.each<[unknown, string]>([
  ['x', 'a command should be a tuple'],
  [['time', 1], 'a key should be a text'],
  [['once', 'name', 'digest', ['put', 'a', bytes, null]], "should be 'put' or 'delete'"],
  [['put', '', bytes, null], 'a key should be a text of 1 to 1024 bytes'],
  [['put', 'é'.repeat(513), bytes, null], 'a key should be a text of 1 to 1024 bytes'],
  [['put', 7, bytes, null], 'a key should be a text'],
  [['put', 'a', 'text', null], 'a value should be bytes'],
  [['put', 'a', new Uint8Array(1001), null], 'the value has 1001 bytes: at most 1000'],
  [['put', 'a', bytes, 'maybe'], 'a condition should be'],
  [['put', 'a', bytes, -1], 'a condition should be'],
  [['put', 'a', bytes, null, { ttl: 1, at: 0 }], 'a command should have a key'],
  [['delete', 'a'], 'a command should have a key'],
])('an invalid command is refused, and does not enter the log: %#', async (command, said) => {
  const { raw, node } = await open()
  await expect(firstValueFrom(raw.propose(command as Command))).rejects.toThrow(said)
  expect(node.history(1)).toEqual([])
})

it.each<[unknown, string]>([
  [{ type: 'clock' }, "a query should be 'get' or 'list'"],
  [{ type: 'get' }, 'a get should name a key'],
  [{ type: 'list', prefix: '', after: '', limit: 1001, bytes: 1 }, 'at most 1000 keys'],
  [{ type: 'list', prefix: '', after: '', limit: 1, bytes: 2 ** 21 }, 'at most 1048576 bytes'],
  [{ type: 'list', limit: 1, bytes: 1 }, 'a list should have a prefix'],
  [null, "a query should be 'get' or 'list'"],
])('an invalid query is refused: %#', async (question, said) => {
  const { raw } = await open()
  await expect(firstValueFrom(raw.query(question as never))).rejects.toThrow(said)
})

it('a value that is too long to decode is an invalid request', async () => {
  const { put } = await open()
  await expect(put('a', 'x'.repeat(2 ** 21))).rejects.toMatchObject({ code: 'rejected' })
})

it('a write by value takes effect only if the key has that value', async () => {
  const { client, put, get } = await open()
  const { promises } = client
  const failed = (version: number) => ({ code: 'condition-failed', version, outcome: 'none' })
  await expect(promises.put('a', '2', { if: { value: '' } })).rejects.toMatchObject(failed(0))
  const version = await put('a', '1')
  await expect(promises.delete('a', { if: { value: '2' } })).rejects.toMatchObject(failed(version))
  await promises.put('a', '2', { if: { value: Uint8Array.of(0x31) } })
  expect(text((await get('a'))?.value)).toBe('2')
  expect(await promises.delete('a', { if: { value: '2' } })).toBe(true)
  await expect(promises.put('a', '2', { if: { value: 1 as never } })).rejects.toThrow('{ value }')
})

it('of concurrent writes by one value, one changes it, and all that keep it succeed', async () => {
  const { client, put } = await open()
  await put('a', '1')
  const race = async (values: string[]) => {
    const writes = values.map((value) => client.promises.put('a', value, { if: { value: '1' } }))
    return (await Promise.allSettled(writes)).filter((it) => it.status === 'fulfilled').length
  }
  expect([await race([...'1111']), await race([...'2345'])]).toEqual([4, 1])
})

it('all subscriptions to a write by value share one write', async () => {
  const { client, put, get } = await open()
  await put('a', '1')
  const write$ = client.put('a', '2', { if: { value: '1' } })
  const [version, same] = await Promise.all([firstValueFrom(write$), firstValueFrom(write$)])
  await put('a', '1')
  expect([same, await firstValueFrom(write$)]).toEqual([version, version])
  expect(text((await get('a'))?.value)).toBe('1')
})
