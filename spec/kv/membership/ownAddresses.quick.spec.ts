import { lastValueFrom } from 'rxjs'
import { afterEach, expect, it } from 'vitest'
import { formatMemberAddresses, parseMemberAddresses } from '../../../extensions/admin/addresses.ts'
import { addressesNow, publishOwnAddresses } from '../../../kv/serve/membership/ownAddresses.ts'
import { start, stopAll } from '../support.ts'

afterEach(stopAll)

const at = (host: string, port: number) => ({ host, port })

const own = parseMemberAddresses('10.0.0.2:7001,http://10.0.0.2:8001')

/**
 * The port for clients after a start without that option. `before` is the one in the configuration.
 */
const clientsNow = (before: string, clients?: { host: string; port: number }, httpPort = 8001) =>
  addressesNow(
    { ...own, listens: { http: at('0.0.0.0', httpPort), clients } },
    parseMemberAddresses(before),
  ).clients

const moved = '10.0.0.1:7001,http://10.0.0.1:8001,tcp://10.0.0.1:9001'

it('the client port in the configuration moves with its server', () => {
  expect(clientsNow(moved, at('0.0.0.0', 9002))).toBe('10.0.0.2:9002')
  expect(clientsNow(moved, at('10.0.0.3', 9002))).toBe('10.0.0.3:9002')
})

it('the client port is removed from the configuration if the server no longer has one', () => {
  expect(clientsNow(moved)).toBeUndefined()
})

it('the client port in the configuration stays if a proxy is in front of the server', () => {
  const proxied = '10.0.0.1:7001,http://10.0.0.1:8001,tcp://kv.example:9001'
  expect(clientsNow(proxied, at('0.0.0.0', 9002))).toBe('kv.example:9001')
  expect(clientsNow(moved, at('0.0.0.0', 9002), 80)).toBe('10.0.0.1:9001')
})

it('the client port comes from the options, and is missing if no option names one', () => {
  const listens = { http: at('0.0.0.0', 8001), clients: at('0.0.0.0', 9002) }
  const named = { ...own, clients: '10.0.0.9:9009' }
  expect(addressesNow({ ...named, listens }, parseMemberAddresses(moved))).toEqual(named)
  expect(addressesNow({ ...own, listens }, own)).toEqual(own)
  expect(addressesNow({ ...own, listens }, undefined)).toEqual(own)
})

it('a server warns about an address that other machines cannot reach', async () => {
  const place = parseMemberAddresses('0.0.0.0:7001,http://0.0.0.0:8001')
  const { node } = await start({ addresses: { a: formatMemberAddresses(place) } })
  const listens = { http: at('0.0.0.0', 8001) }
  const told = await lastValueFrom(publishOwnAddresses(node, { ...place, listens }, []))
  expect(told.message).toContain(
    'other machines cannot reach a at 0.0.0.0:7001,http://0.0.0.0:8001',
  )
})
