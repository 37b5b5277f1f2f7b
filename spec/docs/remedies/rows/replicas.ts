import { restoreCluster } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { expect } from 'vitest'
import { firstSaved } from '../../../../extensions/replica/rules/profile.ts'
import {
  Fleet,
  formed,
  idOf,
  waitingOf,
  warningsOf,
  type Host,
} from '../../../../tools/sim/replicas/fleet.ts'
import { got, gotNotice, type Remedy } from '../remedy.ts'

type Three = [Host, Host, Host]

/** Waits until the replica has this code, and its log has the same text with these words. */
async function waits(fleet: Fleet, host: Host, code: string, words = ''): Promise<string> {
  const text = () => `${waitingOf(host)?.message}. ${waitingOf(host)?.remedy}`
  const isLogged = () => host.notices.some(({ message }) => message === text())
  const holds = () => waitingOf(host)?.code === code && text().includes(words) && isLogged()
  await fleet.until(`${host.name} waits with ${code}`, holds)
  got('notice replica-waiting', text())
  return got(`waiting ${code}`, text())
}

const logged = ({ notices }: Host, code: string): string =>
  gotNotice(notices.find((notice) => notice.code === code) ?? expect.fail(`no ${code}`))

async function recovers(fleet: Fleet, voters = 3): Promise<void> {
  await fleet.whole(undefined, voters)
  await fleet.until('none waits', () => fleet.running.every((host) => !waitingOf(host)))
  await fleet.verify()
}

/** Lets each half of the hosts see only itself. */
function split(fleet: Fleet, half: readonly Host[]): void {
  fleet.lookup = (own) => fleet.running.filter((it) => half.includes(it) === half.includes(own))
}

const listAll = (fleet: Fleet) => (fleet.lookup = () => fleet.running)

/** Three replicas, the first of which has begun a bootstrap and stopped. */
async function interrupted(fleet: Fleet): Promise<Three> {
  const [a, b, c] = fleet.add(3) as Three
  fleet.network.delayOf = ({ id, reservation }, to) =>
    to === a.address && reservation !== undefined && reservation.initiator !== id ? Infinity : 2
  await fleet.until('all are reserved', () => fleet.hosts.every(({ saved }) => saved?.reservation))
  fleet.kill(a)
  fleet.network.delayOf = () => 2
  return [a, b, c]
}

type Row = Omit<Remedy, 'follow'> & { follow(fleet: Fleet): Promise<void> }

const rows: Row[] = [
  {
    title: 'too few replicas form a cluster when the others start',
    advice: {
      'waiting too-few-replicas': 'Start the replicas in parallel',
      'notice replica-waiting': 'Start the replicas',
      'trouble `/readyz` says `waiting`': "the replica's remedy",
    },
    async follow(fleet) {
      await waits(fleet, fleet.add(1)[0]!, 'too-few-replicas')
      fleet.add(2)
      await recovers(fleet)
    },
  },
  {
    title: 'replicas form a cluster when their lookup works',
    advice: { 'waiting lookup-failed': 'Check the name and its DNS server' },
    async follow(fleet) {
      fleet.lookup = () => undefined
      await waits(fleet, fleet.add(3)[0]!, 'lookup-failed')
      listAll(fleet)
      await recovers(fleet)
    },
  },
  {
    title: 'replicas form a cluster when the silent one has their secret',
    advice: { 'waiting silent-address': ['the secrets differ', 'have the same `secret`'] },
    async follow(fleet) {
      const [a, , c] = fleet.add(3) as Three
      fleet.network.otherSecret = [c.address]
      await waits(fleet, a, 'silent-address')
      fleet.network.otherSecret = []
      await recovers(fleet)
    },
  },
  {
    title: 'replicas form a cluster when all have the same options',
    advice: { 'waiting settings-differ': 'Give all replicas the same options' },
    async follow(fleet) {
      const [a] = fleet.add(2)
      const [odd] = fleet.add(1, { voters: 5, bootstrap: 3 })
      await waits(fleet, a!, 'settings-differ')
      fleet.kill(odd!)
      fleet.start(odd!)
      await recovers(fleet)
    },
  },
  {
    title: 'replicas that cannot agree form a cluster when `discover` lists all on each',
    advice: {
      'waiting bootstrapping': 'check that `discover` works on each replica, and lists all',
    },
    async follow(fleet) {
      const [a, b] = fleet.add(3) as Three
      fleet.lookup = (host) => (host === b ? undefined : fleet.running)
      await waits(fleet, a, 'bootstrapping')
      listAll(fleet)
      await recovers(fleet)
    },
  },
  {
    title: 'reserved replicas form a cluster when the one that began starts',
    advice: { 'waiting reserved': ['Start all replicas', 'start it'] },
    async follow(fleet) {
      const [a, b] = await interrupted(fleet)
      await waits(fleet, b, 'reserved')
      fleet.start(a)
      await recovers(fleet)
    },
  },
  {
    title: 'reserved replicas form a cluster with empty directories, if the one that began is lost',
    advice: {
      'waiting reserved': [
        'If a disk is lost, start a new replica in its place',
        'stop all replicas, and empty their directories',
      ],
    },
    async follow(fleet) {
      const [a, b] = await interrupted(fleet)
      await waits(fleet, b, 'reserved')
      fleet.start(fleet.loseDisk(a))
      await waits(fleet, b, 'reserved', 'empty their directories')
      for (const host of fleet.hosts.map((it) => fleet.loseDisk(it))) fleet.start(host)
      await recovers(fleet)
    },
  },
  {
    title: 'replicas that may not bootstrap join when those with the data start',
    advice: { 'waiting no-cluster': 'Start a replica that has the data' },
    async follow(fleet) {
      const old = await formed(fleet)
      fleet.kill(...old)
      await waits(fleet, fleet.add(3, { bootstrap: false })[0]!, 'no-cluster')
      for (const host of old) fleet.start(host)
      await recovers(fleet)
    },
  },
  {
    title: 'replicas without their volumes warn of their new cluster, and find the old one again',
    advice: {
      'notice new-cluster': ['check their volumes', 'give all later starts `bootstrap: false`'],
    },
    async follow(fleet) {
      const old = await formed(fleet)
      fleet.writeEvery = NaN
      fleet.kill(...old)
      const empty = await formed(fleet)
      for (const host of empty) logged(host, 'new-cluster')
      fleet.kill(...empty)
      fleet.clusters.delete([...fleet.clusters][1]!)
      for (const host of old) fleet.start(host, { bootstrap: false })
      fleet.writeEvery = 500
      await recovers(fleet)
    },
  },
  {
    title: 'replicas that never had data form a cluster with `bootstrap.until`',
    advice: {
      'waiting no-cluster': 'If there never was any, restart all replicas with `bootstrap: { until',
    },
    async follow(fleet) {
      const hosts = fleet.add(3, { bootstrap: false })
      await waits(fleet, hosts[0]!, 'no-cluster')
      fleet.kill(...hosts)
      for (const host of hosts) fleet.start(host, { bootstrap: { until: '2999-01-01' } })
      await recovers(fleet)
    },
  },
  {
    title: 'replicas that start after `bootstrap.until` form a cluster with a later date',
    advice: { 'waiting no-cluster': 'with a fixed time about an hour ahead' },
    async follow(fleet) {
      const hosts = fleet.add(3, { bootstrap: { until: '2020-01-01T00:00Z' } })
      await waits(fleet, hosts[0]!, 'no-cluster', '2020-01-01')
      fleet.kill(...hosts)
      const until = new Date(Date.now() + 3_600_000).toISOString()
      for (const host of hosts) fleet.start(host, { bootstrap: { until } })
      await recovers(fleet)
      expect(logged(hosts[0]!, 'new-cluster')).not.toContain('`bootstrap: false`')
    },
  },
  {
    title: 'replicas whose disks are all lost get their data from a backup',
    advice: { 'waiting no-cluster': 'restore a backup' },
    async follow(fleet) {
      const hosts = (await formed(fleet)) as Three
      const [first] = hosts
      const backup: Uint8Array[] = []
      const taken = (async () => {
        for await (const chunk of first.node!.backup()) backup.push(chunk)
      })()
      fleet.writeEvery = NaN
      await Promise.all([taken, fleet.run(500)])
      for (const host of hosts.map((it) => fleet.loseDisk(it)))
        fleet.start(host, { bootstrap: false })
      await waits(fleet, first, 'no-cluster')
      for (const host of hosts) fleet.loseDisk(host)
      await restoreCluster(memory(first.disk), { backup, id: 'restored' })
      first.saved = firstSaved('restored', true)
      for (const host of hosts) fleet.start(host, { bootstrap: false })
      fleet.writeEvery = 500
      await recovers(fleet)
    },
  },
  {
    title: 'a cluster without a quorum writes when the named voters start',
    advice: {
      'waiting no-leader': 'If that lasts, check that all replicas run',
      'waiting no-quorum': 'Start all replicas',
    },
    async follow(fleet) {
      const [a, ...others] = (await formed(fleet)) as Three
      fleet.kill(...others)
      await fleet.until('it has no leader', () => waitingOf(a)?.code === 'no-leader')
      got('waiting no-leader', waitingOf(a)!.remedy)
      await waits(fleet, a, 'no-quorum')
      for (const host of others) fleet.start(host)
      await recovers(fleet)
    },
  },
  {
    title: 'a member that started without `discover` finds its cluster with it',
    advice: { 'waiting no-leader': 'Set `discover`' },
    async follow(fleet) {
      const [a] = (await formed(fleet)) as Three
      fleet.kill(a)
      // Without `discover`, a replica has no port.
      fleet.network.apart = [a.address]
      await waits(fleet, fleet.start(a, { isAlone: true }), 'no-leader', 'discover')
      fleet.kill(a)
      fleet.network.apart = []
      fleet.start(a)
      await recovers(fleet)
    },
  },
  {
    title: 'a replica joins when the others can connect to its address',
    advice: { 'waiting joining': 'check that the others can connect there' },
    async follow(fleet) {
      await formed(fleet)
      const late = fleet.create()
      fleet.network.closed = [late.address]
      await waits(fleet, fleet.start(late), 'joining')
      fleet.network.closed = []
      await recovers(fleet)
    },
  },
  {
    title: 'a replica whose disk was full is ready when it has space',
    advice: { 'waiting catching-up': ['Free space', 'ulimit -n'] },
    async follow(fleet) {
      fleet.add(3)
      await fleet.whole()
      const follower = fleet.voters[1]!
      follower.isFull$.next(true)
      await waits(fleet, follower, 'catching-up')
      follower.isFull$.next(false)
      await recovers(fleet)
    },
  },
  {
    title: 'one more replica takes the vote of a silent one',
    advice: { 'waiting no-standby': 'Start the silent voters, or one more replica for each' },
    async follow(fleet) {
      await formed(fleet)
      fleet.kill(fleet.voters[2]!)
      await waits(fleet, fleet.leader!, 'no-standby')
      fleet.add(1)
      await recovers(fleet)
    },
  },
  {
    title: 'a cluster with too few voters waits for nothing after a resize',
    advice: { 'waiting no-standby': 'Start more replicas, or call resize()' },
    async follow(fleet) {
      const [a, b] = (await formed(fleet)) as Three
      b.node!.resize(5).catch(() => {})
      await waits(fleet, a, 'no-standby', '3 of 5')
      void a.node!.resize(3)
      await recovers(fleet)
      void a.node!.resize(5)
      await waits(fleet, a, 'no-standby', '3 of 5')
      fleet.add(2)
      await recovers(fleet, 5)
    },
  },
  {
    title: 'a new replica is ready with one more replica for each silent voter',
    advice: { 'waiting unsteady-voters': 'start those voters, or one more replica for each' },
    async follow(fleet) {
      fleet.add(5, { voters: 5 })
      await fleet.whole(undefined, 5)
      fleet.kill(...fleet.voters.slice(3))
      await fleet.run(11_000)
      await waits(fleet, fleet.add(1)[0]!, 'unsteady-voters')
      fleet.add(1)
      await recovers(fleet, 5)
    },
  },
  {
    title: 'a voter that waits for a successor leaves when another replica starts',
    advice: { 'waiting leaving': 'Start another replica' },
    async follow(fleet) {
      const [a] = (await formed(fleet)) as Three
      fleet.beginLeaving(a, { waitForSuccessor: true })
      await waits(fleet, a, 'leaving')
      fleet.add(1)
      await fleet.until('it has left', () => a.node === undefined, 5_000)
      await recovers(fleet)
    },
  },
  {
    title: 'a single server that finishes its work asks for no standby',
    advice: { 'waiting leaving': 'This ends by itself' },
    async follow(fleet) {
      const [a] = fleet.add(1, { isAlone: true }) as [Host]
      await fleet.verify()
      a.node!.onStop(() => new Promise((resolve) => fleet.clock.after(7_000, () => resolve(0))))
      fleet.beginLeaving(a)
      expect(await waits(fleet, a, 'leaving')).not.toMatch(/standby|another/)
      await fleet.until('it has left', () => a.node === undefined, 5_000)
      expect(warningsOf(a)).toEqual([])
    },
  },
  {
    title: 'another replica takes the vote that one of three has left with',
    advice: { 'notice left-as-voter': 'Start it again, or start another replica' },
    async follow(fleet) {
      const [a] = (await formed(fleet)) as Three
      await fleet.leave([a])
      logged(a, 'left-as-voter')
      fleet.add(1)
      await recovers(fleet)
    },
  },
  {
    title: 'the only voter asks for its own start, because no other replica could take its vote',
    advice: { 'notice left-as-voter': 'Start it again' },
    async follow(fleet) {
      const [a] = fleet.add(1, { voters: 1 }) as [Host]
      await fleet.verify()
      await fleet.leave([a])
      expect(logged(a, 'left-as-voter')).not.toContain('start another replica')
      fleet.start(a, { voters: 1 })
      await recovers(fleet, 1)
    },
  },
  {
    title: 'the copy of a replica joins on a new directory',
    advice: { 'waiting duplicate-id': 'start the replica on a new one' },
    async follow(fleet) {
      const [original] = fleet.add(2) as [Host]
      const twin = fleet.start(Object.assign(fleet.create(), { saved: original.saved }))
      await waits(fleet, twin, 'duplicate-id')
      fleet.start(fleet.loseDisk(twin))
      await recovers(fleet)
      expect(idOf(twin)).not.toBe(idOf(original))
    },
  },
  {
    title: 'the alarm about two clusters ends when `discover` lists one',
    advice: {
      'waiting two-clusters': 'this ends by itself once it does not',
      'trouble `Two clusters answer`': 'Check `discover`',
    },
    async follow(fleet) {
      const other = new Fleet(2, fleet)
      other.add(3)
      const [a] = (await formed(fleet)) as Three
      fleet.lookup = () => [...fleet.running, ...other.running]
      await waits(fleet, a, 'two-clusters')
      listAll(fleet)
      await recovers(fleet)
      await recovers(other)
    },
  },
  {
    title: 'two clusters of one deployment become one with new directories for the second',
    advice: { 'waiting two-clusters': 'docs/guide/replicas.md#two-clusters' },
    async follow(fleet) {
      const second = fleet.add(6).slice(3)
      split(fleet, second)
      fleet.writeEvery = NaN
      await fleet.until('there are two', () => fleet.clusters.size === 2)
      listAll(fleet)
      await waits(fleet, second[0]!, 'two-clusters')
      for (const host of second) fleet.start(fleet.loseDisk(host))
      fleet.clusters.delete([...fleet.clusters][1]!)
      fleet.writeEvery = 500
      await recovers(fleet)
    },
  },
  {
    title: 'empty replicas that see only each other begin no cluster with `bootstrap: false`',
    advice: { 'notice many-replicas': 'Set `bootstrap: false` once the cluster exists' },
    async follow(fleet) {
      const hosts = await formed(fleet, 6)
      logged(hosts[0]!, 'many-replicas')
      const empty = fleet.add(3, { bootstrap: false })
      split(fleet, empty)
      await waits(fleet, empty[0]!, 'no-cluster')
      listAll(fleet)
      await recovers(fleet)
    },
  },
]

export const replicas: Remedy[] = rows.map((row) => ({
  ...row,
  follow: () => row.follow(new Fleet(1)),
}))
