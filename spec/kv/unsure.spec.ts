import { NotLeader } from 'rxraft'
import { afterEach, expect, it } from 'vitest'
import { clientService } from '../../kv/clients/clientService.ts'
import { cluster } from './cluster.ts'
import { alone, aText, start, stopAll } from './support.ts'
import { eventually } from '../../tools/rig/eventually.ts'

afterEach(stopAll)

it('a server that lost its leader serves only stale reads [F5]', async () => {
  const servers = await cluster('abc', '', { queryTimeout: 100 })
  const index = Number((await (await servers.leader()).put('y', 'y')).json.index)
  const { ask, url } = await servers.follower()
  expect((await ask(`/kv/y?at-least=${index}`)).text).toBe('y')
  for (const id of 'abc') if (servers.server(id).url !== url) servers.server(id).stop()
  await eventually(async () => (await ask('/status')).json.leader === null || undefined)
  expect((await ask('/kv/x?consistency=stale')).status).toBe(404)
  expect((await ask('/kv/y?consistency=stale')).text).toBe('y')
  expect((await ask('/kv?consistency=stale')).json).toMatchObject({ more: false })
  expect((await ask('/kv/x?consistency=linearizable')).status).toBe(503)
  expect((await ask('/kv/x?at-least=0')).status).toBe(404)
  expect((await ask(`/kv/x?at-least=${index + 9}`)).status).toBe(503)
  expect((await ask('/kv?within=0')).status).toBe(503)
})

it('a server that has had no leader since its start says that it does not know what is committed', async () => {
  const { ask, node, history } = await start({ ...alone(), queryTimeout: 100 })
  const unsure = { status: 503, json: { error: 'not-caught-up', message: aText } }
  for (const path of ['/kv/x?consistency=stale', '/kv?consistency=stale', '/kv/x?at-least=0']) {
    expect(await ask(path)).toMatchObject(unsure)
  }
  expect(await ask('/watch')).toMatchObject({ status: 503, json: { error: 'not-leader' } })
  const port = clientService(node, history, 1000)
  expect(() => port.watch('').from).toThrow(new NotLeader(undefined))
})

it('a repeated PUT with ttl fails if the key has expired meanwhile', async () => {
  let elapsed = 0
  const { ask, put } = await start({ elapsed: () => elapsed })
  await eventually(async () => (await ask('/readyz')).status === 200 || undefined)
  const lock = () => put('x?ttl=4', 'me', { 'idempotency-key': 'k', 'if-none-match': '*' })
  const stay = () => put('y?ttl=4', 'me', { 'idempotency-key': 'l' })
  const { index } = (await lock()).json
  const { json } = await stay()
  elapsed = 4000
  await eventually(async () => (await ask('/kv')).text.includes('"items":[]') || undefined)
  const over = { status: 412, json: { error: 'life-over', index, version: null } }
  expect(await lock()).toMatchObject(over)
  expect(await stay()).toMatchObject({ status: 200, json, headers: { ttl: '0' } })
  const version = (await ask('/kv/x', { method: 'PUT', body: 'other' })).json.index
  expect(await lock()).toMatchObject({ ...over, json: { index, version, message: aText } })
})
