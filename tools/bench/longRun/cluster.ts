import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { freePorts } from '../../rig/ports.ts'
import type { Ledger } from './ledger.ts'
import { Replica, TIMEOUT_MS } from './replica.ts'

export const addressOf = (port: number): string => `127.0.0.1:${port}`

export async function startReplicas(data: string, ports: readonly number[], ledger: Ledger) {
  const peers = (await freePorts(ports.length)).map(addressOf)
  const shared = { discover: peers.join(), secret: randomUUID() }
  return ['a', 'b', 'c'].map((name, i) => {
    const place = { ...shared, directory: join(data, name), listen: peers[i]!, port: ports[i]! }
    return new Replica(name, place, (effect) => ledger.onEffect(effect))
  })
}

/** Waits for as long as the handlers make progress, and returns the violations that remain. */
export async function audit(replicas: readonly Replica[], ledger: Ledger, from: number) {
  const to = Date.now()
  let latest = { violations: {}, since: to }
  for (;;) {
    const states = await Promise.all(replicas.map((replica) => replica.ask('rows')))
    const violations = ledger.violations(states, from, to)
    if (!isDeepStrictEqual(violations, latest.violations))
      latest = { violations, since: Date.now() }
    if (isClean(violations) || Date.now() > latest.since + TIMEOUT_MS) return violations
    await sleep(1_000)
  }
}

export const isClean = (violations: Record<string, number>): boolean =>
  Object.values(violations).every((count) => count === 0)
