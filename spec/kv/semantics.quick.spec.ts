import { afterEach, describe, expect, it } from 'vitest'
import { aText, containing, leading, stopAll } from './support.ts'

afterEach(stopAll)

describe('a conditional read', () => {
  it('a read is answered with 304 if the client has the value, and 412 if it wants another version', async () => {
    const { put, ask } = await leading()
    const { index } = (await put('x', 'one')).json as { index: number }
    const read = (headers: Record<string, string>) => ask('/kv/x', { headers })
    const etag = `"${index}"`
    for (const known of [etag, `W/${etag}`, `"1", ${etag}`, '*']) {
      const unchanged = { status: 304, text: '', headers: { etag, 'cache-control': 'no-cache' } }
      expect(await read({ 'if-none-match': known })).toMatchObject(unchanged)
    }
    expect(await read({ 'if-none-match': '"1"' })).toMatchObject({ status: 200, text: 'one' })
    expect(await read({ 'if-match': etag })).toMatchObject({ status: 200, text: 'one' })
    expect(await read({ 'if-match': '"1"' })).toMatchObject({
      status: 412,
      json: { version: index },
    })
    expect((await ask('/kv/y', { headers: { 'if-none-match': '*' } })).status).toBe(404)
  })
})

describe('HTTP semantics', () => {
  it('HEAD is answered like GET, without a body', async () => {
    const { put, ask } = await leading()
    await put('x', 'hello')
    for (const path of ['/kv/x', '/kv', '/members', '/healthz', '/readyz', '/kv/y']) {
      const [got, head] = [await ask(path), await ask(path, { method: 'HEAD' })]
      const headers = { ...got.headers, date: aText }
      expect(head).toMatchObject({ status: got.status, headers, text: '' })
    }
    const watch = await ask('/watch', { method: 'HEAD' })
    const events = { 'content-type': 'text/event-stream', 'x-accel-buffering': 'no' }
    expect(watch).toMatchObject({ status: 200, headers: events, text: '' })
  })

  it('a partial value is refused, and does not replace the value', async () => {
    const { put, ask } = await leading()
    await put('x', 'hello')
    expect(await put('x', 'J', { 'content-range': 'bytes 0-0/5' })).toMatchObject({
      status: 400,
      json: { error: 'partial-value', message: containing('Content-Range') },
    })
    expect((await ask('/kv/x')).text).toBe('hello')
  })

  it('a request may name a whole URL, as proxies send it', async () => {
    const { put, url, ask } = await leading()
    await put('a/../b', 'dots')
    expect((await ask(`${url}/kv/a/../b?consistency=stale`)).text).toBe('dots')
    expect((await ask('HTTP://store.example/healthz')).status).toBe(200)
    expect((await ask('http://store.example?x')).status).toBe(302)
  })
})

describe('query parameters', () => {
  it('a misspelt parameter is refused with the right name, and nothing is written', async () => {
    const { put, ask } = await leading()
    for (const name of [
      'TTL',
      'tl',
      'ttl1',
      'Expires',
      'lease',
      'ttl_seconds',
      'keyTtl',
      'expires_in',
    ]) {
      expect(await put(`lock?${name}=2`, 'me')).toMatchObject({
        status: 400,
        json: { error: 'bad-parameter', message: containing(`"${name}": did you mean ttl?`) },
      })
    }
    expect((await ask('/kv/lock')).status).toBe(404)
    for (const [given, meant] of [
      ['Prefix=a', 'prefix'],
      ['perfix=a', 'prefix'],
      ['atLeast=2', 'at-least'],
      ['consistancy=stale', 'consistency'],
    ]) {
      expect((await ask(`/kv?${given}`)).json.message).toContain(`did you mean ${meant}?`)
    }
  })

  it('a write names each parameter that it ignores, in its body and in a header', async () => {
    const { put, ask } = await leading()
    const { json, headers } = await put('x?ttl=60&seconds=2&a%0Ab', 'one')
    const warning = 'ignored "seconds", "a%0Ab": this request takes ttl'
    expect([json, headers['rxraft-warning']]).toMatchObject([{ term: 1, warning }, warning])
    expect((await ask('/kv/x?ttl=2', { method: 'DELETE' })).json.warning).toContain('"ttl"')
    expect((await ask('/snapshot?server=b', { method: 'POST' })).json.warning).toContain('"server"')
    expect((await put('x?ttl=60', 'two')).json).not.toHaveProperty('warning')
  })

  it('a parameter that resembles none is ignored, as are those of other requests', async () => {
    const { put, ask } = await leading()
    expect((await put('x?_=17&d=&consistency=stale', 'one')).status).toBe(200)
    expect((await ask(`/readyz?${'probe'.repeat(1000)}=1&id=a`)).status).toBe(200)
  })
})
