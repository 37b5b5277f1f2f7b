import assert from 'node:assert/strict'
import type { Profile } from '../../../extensions/replica/rules/profile.ts'
import {
  assertWaits,
  formed,
  hasNoticed,
  idOf,
  statusOf,
  type Fleet,
  type Host,
  type Scenarios,
} from './fleet.ts'

const hasAgreed = ({ id, reservation }: Profile): boolean =>
  reservation !== undefined && reservation.initiator !== id

/** Starts three replicas. All reserve themselves, and the initiator never hears of it. */
async function midAttempt(fleet: Fleet): Promise<[Host, Host, Host]> {
  const [a, b, c] = fleet.add(3) as [Host, Host, Host]
  fleet.network.delayOf = (profile, to) => (to === a.address && hasAgreed(profile) ? Infinity : 2)
  await fleet.until('all are reserved', () => fleet.hosts.every(({ saved }) => saved?.reservation))
  assert.equal(fleet.clusters.size, 0, 'a cluster without agreement')
  return [a, b, c]
}

function split(fleet: Fleet, hosts: readonly Host[]): void {
  fleet.network.apart = hosts.map(({ address }) => address)
  fleet.lookup = (host) => fleet.running.filter((it) => hosts.includes(it) === hosts.includes(host))
}

function mend(fleet: Fleet): void {
  fleet.network.apart = []
  fleet.network.delayOf = () => 2
  fleet.lookup = () => fleet.running
}

async function staysWithout(fleet: Fleet, clusters = 0): Promise<void> {
  await fleet.run(16_000)
  assert.equal(fleet.clusters.size, clusters, 'a new cluster')
}

async function formsOne(fleet: Fleet, within?: number): Promise<void> {
  await fleet.whole(within)
  await fleet.verify()
}

export const bootstrapScenarios: Scenarios = {
  ...Object.fromEntries(
    [3, 4, 5].map((count) => [
      `${count} start together with partial and failing lookups, and form one cluster`,
      (fleet: Fleet) => {
        fleet.lookup = () =>
          fleet.random() < 0.2 ? undefined : fleet.running.filter(() => fleet.random() < 0.6)
        fleet.add(count)
        return formsOne(fleet)
      },
    ]),
  ),

  async 'one starts long before the others, and waits'(fleet) {
    const [first] = fleet.add(1)
    await staysWithout(fleet)
    assertWaits(first!, 'too-few-replicas', 'needs 3', 'lists 1')
    fleet.add(2)
    await formsOne(fleet, 5_000)
    assert.equal(statusOf(first!).waiting, undefined)
  },

  async 'five on a starved host probe less often, and form one cluster'(fleet) {
    const { clock, network } = fleet
    // One processor serves all probes and replies in turn, also those that have timed out.
    let busyUntil = 0
    network.delayOf = () => {
      busyUntil = Math.max(busyUntil, clock.now()) + 25
      return busyUntil - clock.now()
    }
    fleet.add(5)
    await formsOne(fleet)
  },

  async 'one that waits probes at the full rate again after slow probes'(fleet) {
    const { network } = fleet
    const probesIn = async (ms: number): Promise<number> => {
      const before = network.probes
      await fleet.run(ms)
      return network.probes - before
    }
    network.delayOf = () => Infinity
    fleet.add(1)
    assert.equal(await probesIn(9_000), 3)
    mend(fleet)
    await fleet.run(1_000)
    assert.equal(await probesIn(3_000), 6)
  },

  async 'a lookup that fails is named'(fleet) {
    fleet.lookup = () => undefined
    const [first] = fleet.add(3)
    await staysWithout(fleet)
    assertWaits(first!, 'lookup-failed', 'SERVFAIL')
  },

  async 'the lowest id sees too few, so the next one begins'(fleet) {
    const [lowest] = fleet.add(3)
    fleet.lookup = (host) => (host === lowest ? fleet.running.slice(2) : fleet.running)
    await formsOne(fleet)
  },

  async 'a lookup that lists the old replicas a second late makes no second cluster'(fleet) {
    await formed(fleet)
    split(fleet, fleet.add(3))
    await fleet.run(1_000)
    mend(fleet)
    await formsOne(fleet)
  },

  async 'all restart during an attempt, and form one cluster'(fleet) {
    const hosts = await midAttempt(fleet)
    fleet.kill(...hosts)
    mend(fleet)
    for (const host of hosts) fleet.start(host)
    await formsOne(fleet, 10_000)
    assert.equal(hosts[0].saved?.attempts, 2)
  },

  async 'an attempt without answers is cancelled and repeated'(fleet) {
    const [initiator] = await midAttempt(fleet)
    await fleet.until('it cancels', () => initiator.saved?.reservation?.number !== 1, 5_100)
    // The replies to that still have the saved agreement, so they are lost too, and the next id may be first.
    const attempts = () => fleet.hosts.reduce((sum, { saved }) => sum + saved!.attempts, 0)
    await fleet.until('a replica tries again', () => attempts() === 2, 3_500)
    mend(fleet)
    await formsOne(fleet)
  },

  async 'a reserved replica counts for no second cluster, after a restart and a late probe too'(
    fleet,
  ) {
    const [a, b, c] = fleet.add(3) as [Host, Host, Host]
    let early: Profile | undefined
    fleet.network.delayOf = (profile) => {
      if (profile.id === idOf(a)) early ??= profile
      return profile.knowsCluster ? Infinity : 2
    }
    await fleet.until('the initiator has decided', () => fleet.clusters.size === 1)
    fleet.kill(a, b, c)
    mend(fleet)
    fleet.start(c)
    fleet.network.probe(a.address, c.address, early!).subscribe()
    const [newcomer] = fleet.add(2) as [Host]
    let found: Profile | undefined
    fleet.network.delayOf = (profile) => {
      if (profile.id === idOf(newcomer)) found = profile
      return 2
    }
    await staysWithout(fleet, 1)
    const rival = {
      ...found!,
      attempts: 1,
      reservation: { initiator: idOf(newcomer), number: 1 },
    }
    fleet.network.probe(newcomer.address, c.address, rival).subscribe()
    await fleet.run(100)
    assert.equal(c.saved?.reservation?.initiator, idOf(a))
    fleet.start(a)
    await formsOne(fleet)
  },

  async '6 start partitioned with a whole lookup, and wait'(fleet) {
    const hosts = fleet.add(6)
    split(fleet, hosts.slice(3))
    fleet.lookup = () => hosts
    await staysWithout(fleet)
    assertWaits(hosts[0]!, 'silent-address', hosts[5]!.address)
    mend(fleet)
    await formsOne(fleet)
    assert.ok(hasNoticed(hosts[0]!, 'many-replicas'))
  },

  async '6 start partitioned with bootstrap 4, and wait'(fleet) {
    split(fleet, fleet.add(6, { bootstrap: 4 }).slice(3))
    await staysWithout(fleet)
    mend(fleet)
    await formsOne(fleet)
  },

  async '6 that see only their half form two clusters, raise an alert on contact, and get no newcomer'(
    fleet,
  ) {
    split(fleet, fleet.add(6).slice(3))
    await fleet.whole()
    assert.equal(fleet.clusters.size, 2)
    mend(fleet)
    const [newcomer] = fleet.add(1)
    await staysWithout(fleet, 2)
    assert.equal(statusOf(newcomer!).lastIndex, 0)
    for (const host of fleet.hosts) {
      assertWaits(host, 'two-clusters')
      assert.deepEqual(statusOf(host).members.learners, [])
    }
  },

  async 'a silent address is named, until the lookup drops it'(fleet) {
    const [first] = fleet.add(3)
    const stale = fleet.create()
    fleet.lookup = () => fleet.hosts
    await staysWithout(fleet)
    assertWaits(first!, 'silent-address', stale.address)
    mend(fleet)
    await formsOne(fleet)
  },

  async 'an address with other settings is named'(fleet) {
    const [first] = fleet.add(2)
    const [odd] = fleet.add(1, { voters: 5, bootstrap: 3 })
    await staysWithout(fleet)
    assertWaits(first!, 'settings-differ', odd!.address, 'voters: 5')
  },

  async 'the initiator loses its disk, and the others wait until they are emptied'(fleet) {
    const [initiator, ...reserved] = await midAttempt(fleet)
    const lost = idOf(initiator)
    fleet.start(fleet.loseDisk(initiator))
    mend(fleet)
    await staysWithout(fleet)
    for (const host of fleet.hosts) assertWaits(host, 'reserved', lost, 'empty')
    for (const host of reserved) fleet.start(fleet.loseDisk(host))
    await formsOne(fleet)
  },

  async 'newcomers that found no writable member never bootstrap, after a restart too'(fleet) {
    const old = await formed(fleet)
    fleet.kill(...fleet.voters.slice(0, 2))
    const newcomers = fleet.add(3)
    await fleet.run(1_000)
    fleet.kill(...fleet.hosts)
    for (const host of newcomers) fleet.start(host)
    await staysWithout(fleet, 1)
    assertWaits(newcomers[0]!, 'no-cluster', 'heard of a cluster')
    for (const host of old) fleet.start(host)
    await formsOne(fleet)
  },

  async 'all disks are lost: a new, empty cluster'(fleet) {
    const hosts = await formed(fleet)
    for (const host of hosts.map((it) => fleet.loseDisk(it))) fleet.start(host)
    await fleet.whole()
    assert.equal(fleet.clusters.size, 2)
  },

  async 'three new replicas do not see the old ones: a second cluster'(fleet) {
    await formed(fleet)
    split(fleet, fleet.add(3))
    await fleet.whole()
    assert.equal(fleet.clusters.size, 2)
  },

  async 'with bootstrap false, replicas that see no old disk wait'(fleet) {
    await formed(fleet)
    const newcomers = fleet.add(3, { bootstrap: false })
    split(fleet, newcomers)
    await staysWithout(fleet, 1)
    assertWaits(newcomers[0]!, 'no-cluster', 'restore a backup')
    mend(fleet)
    await formsOne(fleet)
  },

  async 'a late probe of its own earlier incarnation hinders no replica'(fleet) {
    fleet.network.delayOf = () => 900
    const [host] = fleet.add(1) as [Host]
    await fleet.run(500)
    fleet.kill(host)
    mend(fleet)
    fleet.start(host)
    await fleet.run(1_000)
    assert.equal(statusOf(host).waiting?.code, 'too-few-replicas')
    fleet.add(2)
    await formsOne(fleet, 5_000)
  },

  async 'a copied directory is named'(fleet) {
    const [original] = fleet.add(2)
    const copy = fleet.start(Object.assign(fleet.create(), { saved: original!.saved }))
    await staysWithout(fleet)
    assertWaits(copy, 'duplicate-id', original!.address)
  },
}
