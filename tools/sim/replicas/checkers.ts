import assert from 'node:assert/strict'
import { statusOf, waitingOf, type Fleet, type Host } from './fleet.ts'

/** Advice that can lose data. */
export const DRASTIC = /recover|restore|empty|leave out|out of `discover`/

/** A probe that is under way, the pause before the next, and its timeout. */
const NOTICE_MS = 3_000

/** These say nothing about replicas that are missing. */
const OTHER_CAUSES = ['catching-up', 'leaving', 'unsteady-voters', 'two-clusters']

/** No replica gives drastic advice while its lookup fails or lists an address that it cannot reach. It names a failing lookup. */
export function checkAdvice(fleet: Fleet): void {
  const { clock, network } = fleet
  let cutSince = new Map<string, number>()
  fleet.checkers.push(() => {
    const before = cutSince
    cutSince = new Map()
    const isLongCut = ({ address }: Host, to: string): boolean => {
      if (network.reaches(address, to)) return false
      const link = `${address} ${to}`
      const since = before.get(link) ?? clock.now()
      cutSince.set(link, since)
      return clock.now() - since > NOTICE_MS
    }
    for (const host of fleet.running) {
      const waiting = waitingOf(host)
      if (waiting === undefined) continue
      const { listed } = host
      const text = `${host.name} says "${waiting.message}. ${waiting.remedy}"`
      if (listed === 'failed' && !OTHER_CAUSES.includes(waiting.code))
        assert.match(waiting.message, /SERVFAIL/, `${text}, and its lookup fails`)
      const isBlind =
        typeof listed !== 'object' || listed.filter((to) => isLongCut(host, to)).length > 0
      if (isBlind) assert.doesNotMatch(waiting.remedy, DRASTIC, `${text}, and cannot see all`)
    }
  })
}

/** No replica hears of the cluster of another deployment, or has a member of it. Only a wrong lookup raises an alarm. */
export function checkBoundary(fleet: Fleet, mayAlarm: () => boolean = () => false): void {
  fleet.checkers.push(() => {
    // These faults last, and a status is dear.
    if (fleet.clock.now() % 500 !== 0) return
    for (const host of fleet.running) {
      const { members, waiting } = statusOf(host)
      const strangers = [...members.voters, ...members.learners].filter((id) =>
        fleet.hosts.every(({ name }) => !id.startsWith(name)),
      )
      assert.deepEqual(strangers, [], `${host.name} has the members ${strangers.join()}`)
      if (fleet.clusters.size === 0)
        assert.ok(!host.saved?.knowsCluster, `${host.name} has heard of another cluster`)
      if (!mayAlarm())
        assert.notEqual(waiting?.code, 'two-clusters', `a false alarm at ${host.name}`)
    }
  })
}
