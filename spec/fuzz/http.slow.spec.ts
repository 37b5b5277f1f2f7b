// @module-tag search
import fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ask, start, stopAll, type Running } from '../kv/support.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { runsOf } from '../support/searches.ts'

let store: Running

beforeAll(async () => {
  store = await start()
  await eventually(async () => (await store.ask('/readyz')).status === 200 || undefined)
})
afterAll(stopAll)

const key = fc
  .oneof(
    fc.string({ unit: 'binary', minLength: 1, maxLength: 40 }),
    fc.constantFrom(
      '__proto__',
      'constructor',
      '..',
      '../..',
      '\0',
      '\u202e',
      '%',
      ' ',
      '/',
      '//',
      'é',
    ),
  )
  .filter((text) => Buffer.from(text).toString() === text)

describe('hostile keys and values', () => {
  it('the store keeps hostile keys and values byte by byte, and changes nothing else [F48] [F59]', async () => {
    await fc.assert(
      fc.asyncProperty(key, fc.string({ unit: 'binary', maxLength: 99 }), async (name, body) => {
        const at = `/kv/${encodeURIComponent(name)}`
        expect((await ask(store.url, at, { method: 'PUT', body })).status).toBe(200)
        expect((await store.ask(at)).text).toBe(Buffer.from(body).toString())
        const { items } = (await store.ask(`/kv?prefix=${encodeURIComponent(name)}`)).json as {
          items: { key: string }[]
        }
        expect(items.map((item) => item.key)).toContain(name)
        expect((await ask(store.url, at, { method: 'DELETE' })).status).toBe(200)
        expect((await store.ask(at)).status).toBe(404)
      }),
      { numRuns: runsOf(60) },
    )
    expect(((await store.ask('/kv')).json as { items: unknown[] }).items).toEqual([])
    expect(Object.keys(Object.prototype)).toEqual([])
  })
})
