import { describe, expect, it } from 'vitest'
import { isAllowed, needOf, type Right } from '../../../extensions/admin/access/rights.ts'
import { targetOf } from '../../../extensions/admin/http/requests.ts'

const may = (right: Right, method: string, url: string): boolean =>
  isAllowed(right, needOf(method, targetOf(url))!)

const reader = { role: 'read' } as const
const writer = { role: 'write' } as const
const admin = { role: 'admin' } as const
const shop = { role: 'write', prefix: 'shop/' } as const

describe('rights by role', () => {
  it.each<[Right, string, string, boolean]>([
    [reader, 'GET', '/kv/x', true],
    [reader, 'HEAD', '/kv/x', true],
    [reader, 'GET', '/status', true],
    [reader, 'GET', '/members', true],
    [shop, 'GET', '/access', true],
    [reader, 'PUT', '/kv/x', false],
    [reader, 'DELETE', '/kv/x', false],
    [writer, 'GET', '/watch', true],
    [writer, 'PUT', '/kv/x?ttl=3', true],
    [writer, 'POST', '/members', false],
    [writer, 'POST', '/transfer', false],
    [writer, 'POST', '/snapshot', false],
    [writer, 'DELETE', '/members/a', false],
    [writer, 'GET', '/something-new', false],
    [admin, 'POST', '/members', true],
    [admin, 'PUT', '/kv/x', true],
    [shop, 'PUT', '/kv/shop/1', true],
    [shop, 'PUT', '/kv/shop%2F1', true],
    [shop, 'PUT', '/kv/shop', false],
    [shop, 'PUT', '/kv/other/shop/1', false],
    [shop, 'GET', '/kv?prefix=shop/new', true],
    [shop, 'GET', '/kv?prefix=shop', false],
    [shop, 'GET', '/kv?prefix=&prefix=shop/', false],
    [shop, 'GET', '/kv', false],
    [shop, 'GET', '/watch?prefix=shop/', true],
    [shop, 'GET', '/watch', false],
    [shop, 'GET', '/status', true],
  ])('a right %j for %s %s is checked', (right, method, url, expected) => {
    expect(may(right, method, url)).toBe(expected)
  })

  it('/healthz and /readyz need no right', () => {
    expect(needOf('GET', targetOf('/healthz'))).toBeUndefined()
    expect(needOf('GET', targetOf('/readyz'))).toBeUndefined()
  })
})
