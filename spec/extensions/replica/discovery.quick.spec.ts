import type { Answer } from 'dns-packet'
import { asyncScheduler, concat, filter, firstValueFrom, of, take, throwError } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { dnsServer } from '../../../tools/rig/replicas/dnsServer.ts'
import { discovery } from '../../../extensions/replica/discovery.ts'
import type { Discover } from '../../../extensions/replica/index.ts'
import { VirtualClock } from '../../../tools/simulator/time/virtualClock.ts'

const RECORDS: Answer[] = [
  { type: 'A', name: 'peers.test', data: '127.0.0.2' },
  { type: 'AAAA', name: 'peers.test', data: '::1' },
  { type: 'AAAA', name: 'six.test', data: '::1' },
  { type: 'SRV', name: '_raft._tcp.test', data: { target: 'six.test', port: 9 } },
  { type: 'SRV', name: '_raft._tcp.test', data: { target: 'stale.test', port: 8 } },
]

async function lookUp(discover: Discover, records: (name?: string) => Answer[] | undefined) {
  const server = await dnsServer(records)
  onTestFinished(() => server.close())
  return discovery(discover, [server.address], asyncScheduler)
}

it.each<[Discover, string[]]>([
  ['peers.test:7', ['127.0.0.2:7', '[::1]:7']],
  ['six.test:7\r\n', ['[::1]:7']],
  ['_raft._tcp.test', ['[::1]:9']],
  ['a:1, [::1]:2', ['a:1', '[::1]:2']],
  [['a:1'], ['a:1']],
  [() => Promise.resolve(['a:1']), ['a:1']],
])('%j lists %j', async (discover, addresses) => {
  const { lookups$ } = await lookUp(discover, () => RECORDS)
  expect(await firstValueFrom(lookups$.pipe(filter(({ type }) => type === 'listed')))).toEqual({
    type: 'listed',
    addresses,
  })
})

it.each([[undefined], [[]]])('a name with the records %j is a failed lookup', async (records) => {
  const { lookups$ } = await lookUp('peers.test:7', () => records)
  expect(await firstValueFrom(lookups$)).toMatchObject({ type: 'lookupFailed' })
})

it('a target that fails to resolve keeps its last address, and only all together fail the lookup', async () => {
  const records: Answer[] = [...RECORDS, { type: 'A', name: 'stale.test', data: '127.0.0.3' }]
  let failing: string[] = []
  const { lookups$ } = await lookUp('_raft._tcp.test', (name = '') =>
    failing.includes(name) ? undefined : records,
  )
  const whileFailing = (...names: string[]) => {
    failing = names
    return firstValueFrom(lookups$)
  }
  const both = { type: 'listed', addresses: ['[::1]:9', '127.0.0.3:8'] }
  expect(await whileFailing('stale.test')).toEqual({ type: 'listed', addresses: ['[::1]:9'] })
  expect(await whileFailing()).toEqual(both)
  expect(await whileFailing('stale.test')).toEqual(both)
  expect(await whileFailing('stale.test', 'six.test')).toMatchObject({ type: 'lookupFailed' })
})

it('an Observable goes on after an invalid list, and is subscribed again after an error', () => {
  const clock = new VirtualClock()
  const lists$ = concat(
    of([], ['no port'], ['a:1']),
    throwError(() => new Error('down')),
  )
  const types: string[] = []
  discovery(lists$, undefined, clock)
    .lookups$.pipe(take(5))
    .subscribe(({ type }) => types.push(type))
  clock.runUntil(500)
  expect(types).toEqual(['listed', 'lookupFailed', 'listed', 'lookupFailed', 'listed'])
})
