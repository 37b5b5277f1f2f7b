import { createServer } from 'node:http'
import { concatMap, defer } from 'rxjs'
import { afterEach, expect, it, onTestFinished } from 'vitest'
import { hashOfValue, MAX_ROUNDS } from '../../../kv/http/valueCondition.ts'
import type { StoreNode } from '../../../kv/store/types.ts'
import { cluster } from '../cluster.ts'
import { rxraft, started } from '../rxraft.ts'
import { leading, listen, stopAll } from '../support.ts'

afterEach(stopAll)

const ifValue = (text: string, key?: string) => ({
  'if-match': `"value:${text}"`,
  ...(key !== undefined && { 'idempotency-key': key }),
})

/** Writes one of the values after each read that a comparison makes. */
function interfere(node: StoreNode, values: string[]): void {
  const original = { ...node }
  node.query = (question, options) =>
    defer(() => original.query(question, options)).pipe(
      'type' in question && question.type === 'get' && values.length > 0
        ? concatMap(async (answer) => {
            await node.apply(['put', 'k', Buffer.from(values.shift()!), null])
            return answer
          })
        : (answer$) => answer$,
    )
}

it('a write by value takes effect only if the key has that value', async () => {
  const { put, ask } = await leading()
  expect((await put('k', 'x', ifValue(''))).json).toMatchObject({ version: null })
  const { index } = (await put('k', 'old')).json
  expect(await put('k', 'x', ifValue('ol'))).toMatchObject({
    status: 412,
    json: { error: 'condition-failed', version: index },
  })
  expect((await put('k?ttl=60', 'new', ifValue('old'))).headers['ttl']).toBe('60')
  const remove = (text: string) => ask('/kv/k', { method: 'DELETE', headers: ifValue(text) })
  expect([(await remove('old')).status, (await remove('new')).status]).toEqual([412, 200])
  expect((await remove('new')).status).toBe(412)
})

it.each([
  ['', '"value:"'],
  ['{"a": 1, "b": "100%"}', '"value:{"a": 1, "b": "100%"}"'],
  ['é\n', '"value:%C3%A9%0a"'],
  ['long', `"sha256:${hashOfValue(Buffer.from('long')).toUpperCase()}"`],
])('the value %j matches %s', async (value, match) => {
  const { put } = await leading()
  await put('k', value)
  expect((await put('k', 'x', { 'if-match': match })).status).toBe(200)
})

it('a malformed condition writes nothing', async () => {
  const { put, ask } = await leading()
  await put('k', 'a')
  for (const headers of [
    { 'if-match': 'value:a' },
    { 'if-match': '"sha256:ab"' },
    { ...ifValue('a'), 'if-none-match': '*' },
  ])
    expect((await put('k', 'x', headers)).json.error).toBe('bad-condition')
  expect((await ask('/kv/k')).text).toBe('a')
})

it('of concurrent writes by one value at all servers, exactly one takes effect', async () => {
  const servers = await cluster('abc', '', { isForwarding: true })
  await (await servers.leader()).put('k', '0')
  const replies = await Promise.all(
    [...'abcabcabc'].map((id, i) =>
      servers.server(id).put('k', `by ${i}`, ifValue('0', i % 2 ? `text ${i}` : undefined)),
    ),
  )
  expect(replies.map(({ status }) => status).sort()).toEqual([200, ...Array<number>(8).fill(412)])
})

it.each([
  [['a', 'a'], 200, 'x'],
  [['a', 'b'], 412, 'b'],
  [Array<string>(MAX_ROUNDS).fill('a'), 409, 'a'],
])(
  'case %#: a write in between decides anew, and a repeated request does not',
  async (values, status, value) => {
    const { put, ask, node } = await leading()
    await put('k', 'a')
    interfere(node, values)
    const first = await put('k', 'x', ifValue('a', 'once'))
    expect([first.status, (await ask('/kv/k')).text]).toEqual([status, value])
    for (const present of ['a', 'other']) {
      await put('k', present)
      const again = await put('k', 'x', ifValue('a', 'once'))
      expect([again.status, again.json.index]).toEqual([status, first.json.index])
      expect((await ask('/kv/k')).text).toBe(present)
    }
    expect((await put('k', 'x', ifValue('other', 'once'))).status).toBe(422)
  },
)

it('put and delete take --if-value', async () => {
  const { cli } = await started()
  await cli(['put', 'k', 'grün'])
  expect(await cli(['put', 'k', 'x', '--if-value', ''])).toMatchObject({ code: 1 })
  expect(await cli(['put', 'k', 'x', '--if-value', 'grün'])).toMatchObject({ code: 0 })
  expect((await cli(['delete', 'k', '--if-value', 'grün'])).err).toContain('another value')
  expect(await cli(['delete', 'k', '--if-value', 'x', '--if-version', '1'])).toMatchObject({
    code: 2,
  })
  expect(await cli(['delete', 'k', '--if-value', 'x'])).toMatchObject({ code: 0 })
})

it('--if-value says that a server which refuses the condition is too old', async () => {
  const server = createServer((_, response) =>
    response.writeHead(400).end('{"error":"bad-condition","message":"If-Match is …"}'),
  )
  onTestFinished(() => void server.close())
  const { err } = await rxraft(
    'put',
    'k',
    'x',
    '--if-value',
    'a',
    '--servers',
    await listen(server),
  )
  expect(err).toContain('too old')
})
