import assert from 'node:assert/strict'
import { Damages } from './damage.ts'
import { Fleet, formed, idOf, statusOf, type Host, type Scenarios } from './fleet.ts'

const DAY_MS = 86_400_000

async function withDamages(fleet: Fleet, count = 3): Promise<Damages> {
  await formed(fleet, count)
  return new Damages(fleet)
}

async function heals(fleet: Fleet, damages: Damages, host: Host): Promise<void> {
  const old = idOf(host)
  damages.start(host)
  await fleet.until('it runs again', () => host.node !== undefined, 5_000)
  assert.notEqual(idOf(host), old)
  await fleet.whole()
}

async function refuses(fleet: Fleet, damages: Damages, hosts: Host[], why: RegExp): Promise<void> {
  for (const host of hosts) damages.start(host)
  await fleet.until('the wait is over', () => !damages.isAsking, 10_500)
  for (const host of hosts) {
    assert.ok(damages.has(host), `${host.name} has healed`)
    assert.match(damages.reasons.get(host) ?? '', why)
  }
}

/** The files are as they were, so the cluster continues with every write. */
async function recovers(fleet: Fleet, damages: Damages): Promise<void> {
  for (const host of fleet.hosts) {
    damages.repair(host)
    if (host.node === undefined) fleet.start(host)
  }
  await fleet.whole()
  await fleet.verify()
}

export const damageScenarios: Scenarios = {
  async 'damage: a follower and then the leader heal under new ids'(fleet) {
    const damages = await withDamages(fleet)
    for (const place of [1, 0]) {
      const host = fleet.voters[place]!
      damages.add(host)
      await heals(fleet, damages, host)
    }
    await fleet.verify()
    assert.equal(fleet.members.voters.filter((id) => id.startsWith('damaged')).length, 0)
  },

  async 'damage on two of three: neither heals, though the leader has not noticed yet'(fleet) {
    const damages = await withDamages(fleet)
    const hosts = fleet.voters.slice(1)
    damages.add(...hosts)
    await refuses(fleet, damages, hosts, /no leader/)
    await recovers(fleet, damages)
  },

  async 'damage on two of three that alone have the last writes: nothing is lost'(fleet) {
    const damages = await withDamages(fleet)
    const [leader, other, behind] = fleet.voters as [Host, Host, Host]
    fleet.kill(behind)
    await fleet.run(3_000)
    damages.add(leader, other)
    fleet.start(behind)
    await refuses(fleet, damages, [leader, other], /no leader/)
    damages.repair(other)
    fleet.start(other)
    await heals(fleet, damages, leader)
    await fleet.verify()
  },

  async 'damage on two of five: both heal'(fleet) {
    fleet.add(5, { voters: 5 })
    await fleet.whole(undefined, 5)
    const damages = new Damages(fleet)
    const hosts = fleet.voters.slice(0, 2)
    damages.add(...hosts)
    for (const host of hosts) damages.start(host, { voters: 5 })
    await fleet.until('both run', () => fleet.running.length === 5, 8_000)
    await fleet.whole(undefined, 5)
    await fleet.verify()
  },

  async 'damage on one of two voters: half is no quorum'(fleet) {
    fleet.add(2, { voters: 2 })
    await fleet.whole(undefined, 2)
    const damages = new Damages(fleet)
    const host = fleet.voters[1]!
    damages.add(host)
    await refuses(fleet, damages, [host], /no leader/)
  },

  async 'damage while another voter is leaving: it does not count'(fleet) {
    const damages = await withDamages(fleet)
    const [, host, leaving] = fleet.voters as [Host, Host, Host]
    fleet.beginLeaving(leaving, { waitForSuccessor: true, timeout: 15_000 })
    await fleet.run(1_000)
    damages.add(host)
    await refuses(fleet, damages, [host], /no quorum without the voters/)
  },

  async 'damage in a joint configuration whose old voters lack a quorum'(fleet) {
    const damages = await withDamages(fleet)
    const [leader, host, other] = fleet.voters as [Host, Host, Host]
    fleet.kill(other)
    // The only entry that the leader could not commit without them is the joint configuration.
    host.isFull$.next(true)
    leader.node!.resize(1).catch(() => undefined)
    await fleet.until('the voters change', () => statusOf(leader).members.outgoing.length > 0)
    damages.add(host)
    await refuses(fleet, damages, [host], /no leader|changing/)
  },

  async 'damage with a lookup that leads to another cluster'(fleet) {
    const neighbour = new Fleet(2, fleet)
    await formed(neighbour)
    const damages = await withDamages(fleet)
    const host = fleet.voters[1]!
    fleet.lookup = (asking) => (asking === host ? neighbour.running : fleet.running)
    damages.add(host)
    await refuses(fleet, damages, [host], /another cluster/)
  },

  async 'damage with a lookup that lacks the leader'(fleet) {
    const damages = await withDamages(fleet)
    const [leader, host] = fleet.voters as [Host, Host]
    fleet.lookup = () => fleet.running.filter((it) => it !== leader)
    damages.add(host)
    await heals(fleet, damages, host)
  },

  async 'damage without a proof of the cluster, alone, or with a fixed id'(fleet) {
    const damages = await withDamages(fleet)
    const host = fleet.voters[1]!
    damages.add(host)
    damages.start(host, { isAlone: true })
    assert.equal(damages.reasons.get(host), 'alone')
    damages.start(host, { hasFixedId: true })
    assert.equal(damages.reasons.get(host), 'fixed-id')
    host.saved = { ...host.saved!, belongsTo: undefined }
    await refuses(fleet, damages, [host], /no-proof/)
    await recovers(fleet, damages)
  },

  async 'damage that repeats: the third in a day is refused, and heals a day later'(fleet) {
    const damages = await withDamages(fleet)
    const host = fleet.voters[1]!
    for (let i = 0; i < 2; i++) {
      damages.add(host)
      await heals(fleet, damages, host)
    }
    damages.add(host)
    await refuses(fleet, damages, [host], /repeats/)
    const first = damages.healings[0]!
    damages.healings[0] = { ...first, at: first.at - DAY_MS }
    await heals(fleet, damages, host)
    await fleet.verify()
  },

  async 'damage: a healed replica begins no cluster with empty ones'(fleet) {
    const damages = await withDamages(fleet)
    const [host, ...others] = fleet.voters.toReversed() as [Host, Host, Host]
    damages.add(host)
    damages.start(host)
    // The new id gets no answer from its cluster.
    fleet.network.delayOf = ({ id }) => (id.startsWith(host.name) ? 60_000 : 2)
    await fleet.until('it runs again', () => host.node !== undefined)
    fleet.kill(...others)
    fleet.network.delayOf = () => 2
    fleet.add(2)
    await fleet.run(15_000)
    assert.equal(fleet.clusters.size, 1, 'a second cluster')
  },
}
