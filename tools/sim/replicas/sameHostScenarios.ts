import assert from 'node:assert/strict'
import { interval, map } from 'rxjs'
import {
  candidates,
  moversOf,
  shortfallOf,
  type Place,
} from '../../../extensions/replica/rules/places.ts'
import {
  assertWaits,
  hasNoticed,
  idOf,
  isReady,
  warningsOf,
  type Fleet,
  type Host,
  type Scenarios,
} from './fleet.ts'

/** Each host of the fleet is a place, and a process is a node that runs on it. */
const placesOf = ({ hosts }: Fleet): Place[] =>
  hosts.map(({ name, node, saved }, at) => ({
    number: at + 1,
    path: name,
    isTaken: node !== undefined,
    identity: saved?.belongsTo,
    record: saved,
  }))

/** Starts a process on the place that the rules choose, with a new port. */
function spawn(fleet: Fleet): Host {
  const isFirst = fleet.hosts.length === 0
  const [number] = isFirst ? [1] : candidates(placesOf(fleet))
  const host = fleet.hosts[number! - 1] ?? fleet.create()
  fleet.move(host)
  const companion = () =>
    interval(500, fleet.clock).pipe(
      map(() => ({ type: 'counted', shortfall: shortfallOf(placesOf(fleet)) }) as const),
    )
  return fleet.start(host, { isSameHost: true, bootstrap: isFirst ? 1 : false, companion })
}

async function spawnReady(fleet: Fleet): Promise<void> {
  const host = spawn(fleet)
  await fleet.until('the new process is ready', () => isReady(host))
}

const serve = (fleet: Fleet, within?: number): Promise<void> =>
  fleet.whole(within, fleet.running.length < 3 ? 1 : 3)

/** Starts processes, or stops the oldest ones at once. */
async function scale(fleet: Fleet, count: number): Promise<void> {
  if (fleet.hosts.length === 0) await spawnReady(fleet)
  while (fleet.running.length < count) spawn(fleet)
  await fleet.leave(fleet.running.slice(0, fleet.running.length - count))
  if (count > 0) await serve(fleet)
}

async function reload(fleet: Fleet): Promise<void> {
  for (const old of fleet.running) {
    await spawnReady(fleet)
    await fleet.leave([old])
  }
}

/** Restarts the processes that rule 24 names, as a supervisor would. */
function moveMisplaced(fleet: Fleet): void {
  const movers = moversOf(shortfallOf(placesOf(fleet))).map((number) => fleet.hosts[number - 1]!)
  fleet.kill(...movers)
  for (let left = movers.length; left > 0; left--) spawn(fleet)
}

/** Rules 21 to 24 of docs/internals/replicas.md. */
export const sameHostScenarios: Scenarios = {
  async 'processes of one host scale up and down and reload, and no call fails'(fleet) {
    for (const count of [1, 2, 8, 3, 2, 1]) {
      await scale(fleet, count)
      await reload(fleet)
      await serve(fleet)
      await fleet.verify()
    }
    assert.deepEqual(fleet.failedWrites, [])
    assert.equal(fleet.hosts.length, 9)
    assert.ok(!fleet.hosts.some((host) => hasNoticed(host, 'left-as-voter')))
  },

  async 'the only process hands over to a new one, and neither warns of that'(fleet) {
    await scale(fleet, 1)
    await reload(fleet)
    await fleet.run(11_000)
    await fleet.verify()
    assert.deepEqual(fleet.hosts.map(warningsOf), [['new-cluster'], []])
  },

  async 'after all processes have stopped at once, one is enough'(fleet) {
    await scale(fleet, 4)
    await reload(fleet)
    await scale(fleet, 0)
    await scale(fleet, 1)
    await fleet.verify()
    await fleet.leave(fleet.running, 1_000)
  },

  async 'after all processes are killed, two take places with votes, and one asks for another'(
    fleet,
  ) {
    await scale(fleet, 3)
    await scale(fleet, 6)
    await scale(fleet, 3)
    fleet.kill(...fleet.running)
    const first = spawn(fleet)
    await fleet.run(11_000)
    assertWaits(first, 'no-quorum', 'too few processes', 'Start 1 more')
    await scale(fleet, 2)
    await fleet.verify()
  },

  async 'processes that run but hear nothing do not ask for more'(fleet) {
    await scale(fleet, 4)
    const [alone] = fleet.voters as [Host]
    fleet.network.apart = [alone.address]
    await fleet.run(13_000)
    assertWaits(alone, 'no-leader', 'enough processes run', 'overloaded')
  },

  async 'processes whose voters are deleted name the most complete log'(fleet) {
    await scale(fleet, 2)
    fleet.loseDisk(fleet.leader!)
    await fleet.run(11_000)
    const [survivor] = fleet.running as [Host]
    assertWaits(survivor, 'no-quorum', 'deleted', `go on with ${idOf(survivor)}`)
  },

  async 'killed processes that do not return lose their votes'(fleet) {
    await scale(fleet, 3)
    fleet.kill(fleet.voters[0]!)
    await serve(fleet)
    fleet.kill(...fleet.standbys)
    await fleet.verify()
  },

  async 'as many standbys move to free places as the quorum lacks'(fleet) {
    await scale(fleet, 6)
    fleet.kill(...fleet.voters.slice(0, 2))
    const before = fleet.running.map(({ node }) => node)
    moveMisplaced(fleet)
    assert.equal(fleet.running.filter(({ node }) => !before.includes(node)).length, 1)
    await serve(fleet)
    await fleet.verify()
  },

  async 'the last voter outlasts the work of the other processes'(fleet) {
    await scale(fleet, 2)
    const [standby] = fleet.standbys as [Host]
    let isWritten = false
    standby.node!.onStop(async () => {
      await new Promise((resolve) => fleet.clock.schedule(resolve, 3_000))
      await standby.node!.apply(-1)
      isWritten = true
    })
    fleet.beginLeaving(standby)
    await fleet.run(500)
    await fleet.leave(fleet.voters, 8_000)
    assert.ok(isWritten)
  },

  async 'when all leave at once without work, the last voter stops last'(fleet) {
    await scale(fleet, 3)
    const ended: boolean[] = []
    for (const host of fleet.running) {
      let votes = true
      host.node!.members$.subscribe({
        next: ({ voters }) => (votes = voters.includes(idOf(host))),
        complete: () => ended.push(votes),
      })
    }
    await scale(fleet, 0)
    assert.deepEqual(ended, [false, false, true])
  },

  async 'the only vote does not go to a process that has just died'(fleet) {
    await scale(fleet, 2)
    fleet.kill(...fleet.standbys)
    await fleet.leave(fleet.running, 8_000)
    await scale(fleet, 1)
    await fleet.verify()
  },

  async 'a process that leaves during an election waits for it, and loses its vote'(fleet) {
    await scale(fleet, 3)
    const [leader, first, second] = fleet.voters as [Host, Host, Host]
    fleet.kill(leader)
    fleet.network.apart = [first.address]
    await fleet.run(1_500)
    fleet.beginLeaving(first)
    await fleet.run(1_900)
    fleet.network.apart = []
    await fleet.until('it has left', () => fleet.running.length === 1)
    await serve(fleet)
    assert.deepEqual(fleet.voters, [second])
  },

  async 'processes of one host start, stop and die at random moments'(fleet) {
    await scale(fleet, 3)
    for (let step = 0; step < 40; step++) {
      const [draw, host] = [fleet.random(), fleet.pick(fleet.running)]
      if (host === undefined || (draw < 0.45 && fleet.running.length < 6)) spawn(fleet)
      else if (draw < 0.75) fleet.beginLeaving(host)
      else fleet.kill(host)
      await fleet.run(100 * Math.floor(12 * fleet.random() ** 2))
    }
    await fleet.until('all stops end', () => fleet.running.every(({ isLeaving }) => !isLeaving))
    // A change under way needs a majority of the old voters, and one of the new.
    while (fleet.running.length < 4) spawn(fleet)
    for (let round = 0; round < 3; round++) {
      await fleet.run(3_000)
      if (fleet.leader === undefined) moveMisplaced(fleet)
    }
    await serve(fleet)
    await fleet.verify()
  },
}
