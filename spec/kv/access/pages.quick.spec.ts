import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { isJson, pageFault } from '../../../extensions/admin/access/pages.ts'
import { leading, stopAll, type AskOptions, type Running } from '../support.ts'

const rules = {
  origins: ['https://shop.example'],
  isOwnName: (name: string) => name === 'kv.shop.example',
}

const browser = { 'accept-language': 'en', host: '127.0.0.1:8001' }

describe('requests that a web page may have sent', () => {
  it.each<[string, Record<string, string>, boolean, boolean]>([
    ['a program', { host: '127.0.0.1:8001' }, true, true],
    ['a program without a host', {}, true, true],
    ['a program at a name of this network', { host: 'kv-1:8001' }, true, true],
    ['a person who types the address', { ...browser }, true, true],
    ['a page of this server', { ...browser, origin: 'http://127.0.0.1:8001' }, true, true],
    ['a page of another port', { ...browser, origin: 'http://127.0.0.1:3000' }, true, false],
    ['a page of another site', { ...browser, origin: 'https://evil.example' }, true, false],
    ['a page of a file', { ...browser, origin: 'null' }, true, false],
    ['a link on another site', { ...browser, 'sec-fetch-site': 'cross-site' }, true, false],
    ['an allowed page', { ...browser, origin: 'https://shop.example' }, true, true],
    [
      'a page of the same origin behind a proxy that writes its own host',
      { ...browser, origin: 'https://app.example', 'sec-fetch-site': 'same-origin' },
      ...([true, true] as const),
    ],
    [
      'the same without TLS',
      { ...browser, origin: 'http://app.example', 'x-forwarded-host': 'app.example' },
      ...([true, true] as const),
    ],
    [
      'the same if the proxy names the default port',
      { ...browser, origin: 'http://app.example', 'x-forwarded-host': 'app.example:80' },
      ...([true, true] as const),
    ],
    ['a foreign name that leads here', { ...browser, host: 'evil.example:8001' }, true, false],
    ['the same from another machine', { ...browser, host: 'evil.example:8001' }, false, false],
    [
      'the same as if it were a proxy',
      { ...browser, host: 'evil.example:8001', 'x-forwarded-for': '10.0.0.1' },
      ...([true, false] as const),
    ],
    [
      'a page of that name',
      { ...browser, host: 'evil.example:8001', origin: 'http://evil.example:8001' },
      ...([true, false] as const),
    ],
    ['an unknown name on this machine', { host: 'evil.example:8001' }, true, false],
    ['a program of another machine at a public name', { host: 'a.b.example' }, false, true],
    ['a program behind a proxy', { host: 'a.example', forwarded: 'for=10.0.0.1' }, true, true],
    ['a name from the options', { ...browser, host: 'KV.shop.example:8001' }, true, true],
    [
      'fetch of Node.js',
      { host: 'a.b.example', 'accept-language': '*', 'sec-fetch-mode': 'cors' },
      ...([false, true] as const),
    ],
  ])('a request from %s is judged as expected', (_, headers, isNear, isAllowed) => {
    expect(pageFault({ headers, isNear }, rules) === undefined).toBe(isAllowed)
  })

  it.each([
    ['application/json; charset=utf-8', browser, true],
    ['text/plain', browser, false],
    ['text/plain', {}, false],
    ['multipart/form-data; boundary=x', {}, false],
    ['application/x-www-form-urlencoded', browser, false],
    ['application/x-www-form-urlencoded', {}, true],
    ['text/plain;charset=UTF-8', { 'accept-language': '*', 'sec-fetch-mode': 'cors' }, true],
  ])('a body of %s with %j counts as JSON: %s', (type, headers, expected) => {
    expect(isJson({ ...headers, 'content-type': type })).toBe(expected)
  })
})

describe('a server without tokens', () => {
  let running: Running
  beforeAll(async () => void (running = await leading()))
  afterAll(stopAll)

  const errorOf = async (path: string, options: AskOptions) => {
    const { status, json } = await running.ask(path, options)
    return [status, json['error']]
  }

  it('an open server refuses requests from pages of other web sites', async () => {
    const headers = { origin: 'https://evil.example', 'content-type': 'text/plain' }
    const refused = [403, 'foreign-page']
    expect(await errorOf('/snapshot', { method: 'POST', headers })).toEqual(refused)
    expect(await errorOf('/kv/x', { method: 'PUT', headers, body: '1' })).toEqual(refused)
    expect(await errorOf('/kv/x', { headers: { host: 'evil.example' } })).toEqual(refused)
    expect(await errorOf('/kv/x', {})).toEqual([404, 'not-found'])
  })

  it('administrative requests need a JSON body', async () => {
    const headers = { 'content-type': 'text/plain' }
    expect(await errorOf('/snapshot', { method: 'POST', headers })).toEqual([415, 'not-json'])
    expect(await errorOf('/snapshot', { method: 'POST' })).toEqual([200, undefined])
  })
})
