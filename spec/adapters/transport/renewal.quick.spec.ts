import { expect, it } from 'vitest'
import type { Certificates } from '../../../adapters/transport/tcp.ts'
import { expiryWarnings, trackCertificates } from '../../../adapters/net/security/renewal.ts'
import { authority } from './certificates.ts'
import { clock } from './clock.ts'

const DAY = 86_400_000

it('operators are warned 30, 7 and 1 days before a certificate ends, and when it ends, until it is renewed', () => {
  const { issue } = authority()
  const { scheduler, pass } = clock()
  let now = Date.now()
  scheduler.now = () => now
  let shown = issue(['raft://spec/a'], { from: -1, to: 8.5 })
  const check = (certificates: Certificates): Certificates => {
    if (certificates.key === '') throw new Error('it has no key')
    return certificates
  }
  const told: string[] = []
  const current = trackCertificates(() => shown, check)
  const life = expiryWarnings(current, scheduler).subscribe((message) => told.push(message))
  const after = (days: number): string[] => {
    now += days * DAY
    pass(60_000)
    return told.splice(0).map((text) => text.replace(/ on [\d-]+/, ''))
  }
  expect(after(0)).toEqual([
    "this server's certificate ends, in 8 days: renew it",
    'the certificate of the authority ends, in 29 days: renew it',
  ])
  expect(after(1)).toEqual([])
  expect(after(1)).toEqual(["this server's certificate ends, in 6 days: renew it"])
  expect(after(6)).toEqual(["this server's certificate ends, in 11 hours: renew it"])
  expect(after(1)).toEqual(["this server's certificate ended: renew it"])
  shown = { ...shown, key: '' }
  const kept = 'the renewed certificate cannot be used, and the old one stays in use: it has no key'
  expect(after(0.1)).toEqual([kept])
  shown = issue(['raft://spec/a'], { from: -1, to: 400 })
  expect(after(1)).toEqual([])
  life.unsubscribe()
})
