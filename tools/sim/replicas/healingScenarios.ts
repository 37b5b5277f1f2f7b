import assert from 'node:assert/strict'
import {
  assertWaits,
  formed,
  hasNoticed,
  warningsOf,
  idOf,
  isReady,
  statusOf,
  type Fleet,
  type Host,
  type Scenarios,
} from './fleet.ts'

async function resize(fleet: Fleet, host: Host, voters: number): Promise<void> {
  let count: number | undefined
  void host.node!.resize(voters).then(() => (count = statusOf(host).members.voters.length))
  await fleet.until('the resize is done', () => count !== undefined, 5_000)
  assert.equal(count, voters)
}

/** Asserts that the members are the running replicas, and that no call has failed. */
async function isClean(fleet: Fleet): Promise<void> {
  await fleet.whole()
  await fleet.until(
    'no dead standby is left',
    () => fleet.members.learners.length === fleet.standbys.length,
    3_000,
  )
  await fleet.verify()
  assert.deepEqual(fleet.failedWrites, [])
}

/** As a Deployment with `maxSurge: 1` and `maxUnavailable: 0`, which does not wait for the end of an old replica. */
async function deploy(fleet: Fleet, retire: (host: Host) => void): Promise<void> {
  for (const old of fleet.running.filter(({ isLeaving }) => !isLeaving)) {
    const [next] = fleet.add(1)
    await fleet.until('the new replica is ready', () => isReady(next!))
    retire(old)
  }
}

export const healingScenarios: Scenarios = {
  async 'one disk is lost: the new id takes the vote without the 10 s'(fleet) {
    await formed(fleet)
    const host = fleet.voters[1]!
    const lost = idOf(host)
    fleet.start(fleet.loseDisk(host))
    await fleet.whole(4_000)
    assert.notEqual(idOf(host), lost)
    await isClean(fleet)
  },

  async 'two disks are lost: no writes, no new cluster, and all name the best survivor'(fleet) {
    const [survivor, ...others] = await formed(fleet)
    for (const host of others.map((it) => fleet.loseDisk(it))) fleet.start(host)
    const { length } = fleet.acknowledged
    await fleet.run(20_000)
    assert.deepEqual([fleet.acknowledged.length, fleet.clusters.size], [length, 1])
    for (const host of fleet.hosts)
      assertWaits(host, 'no-quorum', `recover\` on ${idOf(survivor!)}`)
  },

  async 'all addresses change, and the log follows'(fleet) {
    const hosts = await formed(fleet, 4)
    fleet.kill(...hosts)
    for (const host of hosts) fleet.move(host)
    for (const host of hosts) fleet.start(host)
    await isClean(fleet)
    assert.deepEqual(
      fleet.members.addresses,
      Object.fromEntries(hosts.map((it) => [idOf(it), it.address])),
    )
  },

  async 'the replicas trade addresses'(fleet) {
    const hosts = await formed(fleet)
    const addresses = hosts.map(({ address }) => address)
    fleet.kill(...hosts)
    for (const [i, host] of hosts.entries())
      fleet.start(Object.assign(host, { address: addresses.at(i - 1) }))
    await isClean(fleet)
  },

  async 'dead voters trade places with standbys, after 10 s and within 15 s'(fleet) {
    await formed(fleet, 5)
    for (const place of [0, 1]) {
      const dead = fleet.voters[place]!
      fleet.kill(dead)
      await fleet.run(9_000)
      assert.ok(fleet.members.voters.includes(idOf(dead)), 'swapped too early')
      await fleet.whole(6_000)
    }
    await fleet.verify()
  },

  async 'two of five voters die with one standby, and five voters remain'(fleet) {
    fleet.add(5, { voters: 5 })
    await fleet.whole(10_000, 5)
    fleet.kill(...fleet.voters.slice(3))
    await fleet.run(11_000)
    const [standby] = fleet.add(1)
    await fleet.run(6_000)
    assert.deepEqual([fleet.voters.length, fleet.members.voters.length], [4, 5])
    assertWaits(standby!, 'unsteady-voters')
  },

  async 'a new leader counts silence anew'(fleet) {
    await formed(fleet, 4)
    const [leader, next, dead] = fleet.voters as [Host, Host, Host]
    fleet.kill(dead)
    await fleet.run(8_000)
    leader.node!.transfer(idOf(next)).subscribe()
    await fleet.run(8_000)
    assert.ok(fleet.members.voters.includes(idOf(dead)))
    await fleet.whole(4_000)
  },

  async 'a voter dies without a standby, and remains one of three'(fleet) {
    await formed(fleet)
    const dead = fleet.voters[1]!
    fleet.kill(dead)
    await fleet.run(20_000)
    assert.equal(fleet.members.voters.length, 3)
    assertWaits(fleet.leader!, 'no-standby', idOf(dead))
    await fleet.verify()
  },

  async 'an empty lookup changes no member, and a restart needs none'(fleet) {
    const hosts = await formed(fleet, 4)
    const { members } = fleet
    fleet.lookup = () => []
    await fleet.run(20_000)
    fleet.kill(...hosts)
    for (const host of hosts) fleet.start(host)
    await isClean(fleet)
    assert.deepEqual(fleet.members, members)
  },

  async 'a newcomer that knows only a standby finds the leader'(fleet) {
    const hosts = await formed(fleet, 4)
    const { standbys } = fleet
    fleet.lookup = (host) => (hosts.includes(host) ? hosts : standbys)
    fleet.add(1)
    await isClean(fleet)
  },

  async 'a standby is removed after 10 minutes, and joins again with its disk'(fleet) {
    await formed(fleet, 4)
    const [standby] = fleet.standbys as [Host]
    fleet.kill(standby)
    fleet.writeEvery = 10_000
    await fleet.run(595_000)
    assert.deepEqual(fleet.members.learners, [idOf(standby)])
    await fleet.until('it is removed', () => fleet.members.learners.length === 0, 6_000)
    fleet.start(standby)
    await isClean(fleet)
  },

  async 'a rolling reboot is quick, and changes no member'(fleet) {
    const hosts = await formed(fleet)
    const { members } = fleet
    fleet.writeEvery = 100
    for (const host of hosts) {
      await fleet.leave([host], 500)
      assert.ok(hasNoticed(host, 'left-as-voter'))
      await fleet.run(2_000)
      fleet.start(host)
      await fleet.whole(1_000)
    }
    assert.deepEqual(fleet.members, members)
    await isClean(fleet)
    assert.deepEqual(hosts.flatMap(warningsOf), ['new-cluster'])
  },

  async 'a restarted member is ready while a voter is dead'(fleet) {
    const [a, b] = (await formed(fleet)) as [Host, Host]
    fleet.kill(a, b)
    fleet.start(a)
    await fleet.until('it is ready', () => isReady(a), 5_000)
  },

  async 'all leave together, quickly, and come back'(fleet) {
    const hosts = await formed(fleet, 5)
    await fleet.leave(hosts)
    for (const host of hosts) fleet.start(host)
    await isClean(fleet)
    assert.deepEqual(hosts.flatMap(warningsOf), ['new-cluster'])
  },

  async 'rolling deploys with disks that go fail no call'(fleet) {
    await formed(fleet)
    fleet.writeEvery = 100
    for (let round = 0; round < 3; round++) await deploy(fleet, (old) => fleet.beginLeaving(old))
    await isClean(fleet)
    assert.ok(fleet.hosts.every((host) => !hasNoticed(host, 'left-as-voter')))
  },

  async 'a leader removes a replica that left before its own start'(fleet) {
    await formed(fleet, 4)
    const [leader, next] = fleet.voters as [Host, Host]
    await fleet.leave(fleet.standbys)
    fleet.kill(next)
    fleet.start(next)
    await fleet.whole()
    leader.node!.transfer(idOf(next)).subscribe()
    await fleet.run(100)
    assert.deepEqual([fleet.leader?.name, fleet.members.learners.length], [next.name, 1])
    await isClean(fleet)
  },

  async 'a rolling deploy that kills is paced by readiness, and loses nothing'(fleet) {
    await formed(fleet)
    await deploy(fleet, (old) => fleet.kill(old))
    await fleet.whole()
    await fleet.verify()
  },

  async '3 scale to 7 and back, and all votes move before the exit'(fleet) {
    await formed(fleet)
    fleet.writeEvery = 100
    fleet.add(4)
    await fleet.whole()
    // The leader may promote a standby before it learns that the standby leaves too.
    fleet.network.delayOf = () => 150 + fleet.random() * 250
    const leaving = [...fleet.voters, fleet.standbys[0]!]
    await fleet.leave(leaving)
    await fleet.whole(3_000)
    await isClean(fleet)
    for (const host of leaving) fleet.start(host)
    await isClean(fleet)
  },

  async 'voters that wait for successors pass their votes to replicas that start later'(fleet) {
    for (const host of await formed(fleet)) fleet.beginLeaving(host, { waitForSuccessor: true })
    await fleet.run(8_000)
    assertWaits(fleet.hosts[0]!, 'leaving')
    fleet.add(3)
    await isClean(fleet)
  },

  async 'after 20 s without a successor a voter stops, and says so'(fleet) {
    const [host] = (await formed(fleet)) as [Host]
    fleet.beginLeaving(host, { waitForSuccessor: true })
    await fleet.run(19_000)
    assert.equal(fleet.running.length, 3)
    await fleet.leave([host], 2_000)
    assert.ok(warningsOf(host).includes('left-as-voter'))
  },

  async '3 scale to 1 after a resize, and back'(fleet) {
    await formed(fleet)
    const [a, b, last] = fleet.voters as [Host, Host, Host]
    await resize(fleet, last, 1)
    await fleet.leave([a, b])
    await fleet.verify()
    fleet.kill(last)
    for (const host of fleet.hosts) fleet.start(host)
    await fleet.run(5_000)
    assert.deepEqual(fleet.members.voters, [idOf(last)])
    await resize(fleet, a, 3)
    await isClean(fleet)
  },

  async 'a resize waits for replicas that are still starting'(fleet) {
    const [host] = await formed(fleet)
    fleet.add(2)
    await resize(fleet, host!, 5)
  },

  async '3 scale to 1 without a resize: no writes until the disks return'(fleet) {
    const [last, ...others] = await formed(fleet)
    await fleet.leave(others)
    await fleet.run(16_000)
    assertWaits(last!, 'no-quorum', ...others.map(idOf))
    for (const host of others) fleet.start(host)
    await fleet.whole()
    await fleet.verify()
  },

  async 'a resize to 5 outlasts snapshots and restarts, and takes effect when replicas come'(
    fleet,
  ) {
    const hosts = await formed(fleet)
    let failure: unknown
    fleet.leader!.node!.resize(5).catch((error: unknown) => (failure = error))
    await fleet.until('the resize times out', () => failure !== undefined, 21_000)
    assert.match(String(failure), /fewer than 5 replicas run/)
    await fleet.until('a snapshot covers it', () =>
      hosts.every((it) => statusOf(it).snapshotIndex > fleet.members.index),
    )
    fleet.kill(...hosts)
    for (const host of hosts) fleet.start(host)
    fleet.add(2)
    await fleet.whole(10_000, 5)
  },

  async 'a single server grows to three voters, and is never one of two'(fleet) {
    const [first] = fleet.add(1, { isAlone: true }) as [Host]
    await fleet.verify()
    await fleet.leave([first], 500)
    fleet.start(first)
    fleet.add(1)
    await fleet.run(6_000)
    assertWaits(first, 'no-standby', '1 of 3')
    fleet.add(1)
    await isClean(fleet)
  },

  async 'a ready replica among 20 sends at most 4 probes a second'(fleet) {
    await formed(fleet)
    fleet.add(17)
    await fleet.whole()
    fleet.network.probes = 0
    await fleet.run(5_000)
    assert.ok(fleet.network.probes <= 20 * 4 * 5, `${fleet.network.probes} probes`)
  },
}
