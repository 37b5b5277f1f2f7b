import { X509Certificate } from 'node:crypto'
import {
  asyncScheduler,
  distinctUntilChanged,
  filter,
  from,
  groupBy,
  identity,
  map,
  mergeMap,
  timer,
} from 'rxjs'
import type { Observable, SchedulerLike } from 'rxjs'
import { messageOf } from '../../../lib/protocol/errors.ts'
import type { Certificates, CertificateSource, CurrentCertificates } from './credentials.ts'

/**
 * Returns a function that reads the latest certificates. If `check` throws for renewed ones, the previous
 * ones stay in use.
 */
export function trackCertificates(
  source: CertificateSource,
  check: (tls: Certificates) => Certificates,
): () => CurrentCertificates {
  if (typeof source !== 'function') {
    const current = { tls: check(source) }
    return () => current
  }
  let seen = source()
  let current: CurrentCertificates = { tls: check(seen) }
  return () => {
    try {
      const found = source()
      if (found !== seen) {
        seen = found
        current = { tls: check(found) }
      }
    } catch (error) {
      current = { tls: current.tls, fault: messageOf(error) }
    }
    return current
  }
}

const DAY_MS = 86_400_000

/** Days before the end of a certificate at which operators are warned. */
const WARNINGS = [30, 7, 1, 0]

/** Milliseconds between two checks. */
const CHECK_INTERVAL_MS = 60_000

/**
 * Emits a warning 30, 7 and 1 days before a certificate ends, when it has ended, and when renewed
 * certificates cannot be used.
 */
export const renewals = (
  source: CertificateSource,
  scheduler: SchedulerLike = asyncScheduler,
): Observable<string> => expiryWarnings(trackCertificates(source, identity), scheduler)

/** The same for certificates that are in use. */
export function expiryWarnings(
  read: () => CurrentCertificates,
  scheduler: SchedulerLike,
): Observable<string> {
  return timer(0, CHECK_INTERVAL_MS, scheduler).pipe(
    mergeMap(() => from(warningsFor(read(), scheduler.now()))),
    groupBy(({ about }) => about),
    mergeMap((warnings$) => warnings$.pipe(distinctUntilChanged((a, b) => a.stage === b.stage))),
    filter(({ message }) => message !== ''),
    map(({ message }) => message),
  )
}

interface Warning {
  readonly about: string
  /** A warning is emitted when this changes. */
  readonly stage: number | string
  readonly message: string
}

function warningsFor({ tls, fault = '' }: CurrentCertificates, now: number): Warning[] {
  const renewed =
    fault && `the renewed certificate cannot be used, and the old one stays in use: ${fault}`
  return [
    { about: 'fault', stage: fault, message: renewed },
    ...endings(tls).map(({ what, end }) => warningOf(what, end, now)),
  ]
}

function warningOf(what: string, end: number, now: number): Warning {
  const days = (end - now) / DAY_MS
  const stage = WARNINGS.filter((limit) => days <= limit).length
  const date = new Date(end).toISOString().slice(0, 10)
  const left = days <= 0 ? `ended on ${date}` : `ends on ${date}, in ${formatDays(days)}`
  return { about: `${what} ${end}`, stage, message: stage === 0 ? '' : `${what} ${left}: renew it` }
}

function formatDays(days: number): string {
  if (days >= 2) return `${Math.floor(days)} days`
  return days * 24 >= 2 ? `${Math.floor(days * 24)} hours` : 'less than 2 hours'
}

/** When the certificate and its authorities' certificates end, in milliseconds since 1970. */
export function endings({ ca, cert }: Pick<Certificates, 'ca' | 'cert'>) {
  const expiryOf = (pem: string): number => Date.parse(new X509Certificate(pem).validTo)
  const authorities = pemsIn(ca).map((pem) => ({
    what: 'the certificate of the authority',
    end: expiryOf(pem),
  }))
  return [
    ...pemsIn(cert)
      .slice(0, 1)
      .map((pem) => ({ what: "this server's certificate", end: expiryOf(pem) })),
    ...authorities,
  ]
}

const pemsIn = (text: string | Uint8Array): string[] =>
  Buffer.from(text as string)
    .toString()
    .match(/-----BEGIN [A-Z0-9 ]*CERTIFICATE-----[^-]+-----END [A-Z0-9 ]*CERTIFICATE-----/g) ?? []
