import { expect, it } from 'vitest'
import { trustedProxies } from '../../../lib/support/proxies.ts'

it.each([
  [false, '192.0.2.1', '192.0.2.9', '192.0.2.1'],
  [false, '127.0.0.1', undefined, undefined],
  [false, '::ffff:127.0.0.1', '192.0.2.8, 192.0.2.9', '192.0.2.9'],
  [false, '::1', 'no address', undefined],
  [true, '10.0.0.1', '192.0.2.8, 192.0.2.9:4711', '192.0.2.9'],
  [true, undefined, '[2001:db8::1]:4711', '2001:db8::1'],
  [['10.0.0.0/8'], '::ffff:10.0.0.1', '192.0.2.8, 192.0.2.9, 10.0.0.2', '192.0.2.9'],
  [['10.0.0.0/8'], '10.0.0.1', '10.0.0.3', '10.0.0.3'],
  [['10.0.0.1'], '10.0.0.2', '192.0.2.9', '10.0.0.2'],
  [['fd00::/8'], 'fd00::1', '2001:db8::1', '2001:db8::1'],
])(
  'with trustProxy %j, a request from %s for %s counts for %s',
  (trust, remoteAddress, header, visitor) => {
    const request = { socket: { remoteAddress }, headers: { 'x-forwarded-for': header } }
    expect(trustedProxies(trust).visitorOf(request)).toBe(visitor)
  },
)

it.each([['10.0.0.1'], [1], [['proxy']], [['10.0.0.0/33']], [['10.0.0.0/']], [[undefined]]])(
  'trustProxy %j is refused',
  (trust) => expect(() => trustedProxies(trust as never)).toThrow('IP addresses and subnets'),
)
