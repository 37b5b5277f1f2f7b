import { checkAdvice } from './checkers.ts'
import { Damages } from './damage.ts'
import { idOf, statusOf, type Fleet, type Host } from './fleet.ts'

const FAULTS = 18

/**
 * Starts, stops, moves and partitions replicas and loses or damages their disks, within the promise. Then the faults end, and there
 * must be one whole cluster with every acknowledged write. Resolves with the number of replicas that have healed.
 */
export async function randomRun(fleet: Fleet): Promise<number> {
  const { random, network } = fleet
  // Either each lookup lists all hosts, or at most five disks can ever bootstrap.
  const isLookupWhole = random() < 0.3
  const hosts = Array.from({ length: 3 + Math.floor(random() * (isLookupWhole ? 4 : 3)) }, () =>
    fleet.create(),
  )
  const lost: Loss[] = []
  const damages = new Damages(fleet)
  const late = new Set<Host>()
  const start = (host: Host | undefined): unknown =>
    host && !host.node && damages.start(host, { bootstrap: late.has(host) ? false : 3 })
  const stopped = (): Host[] => hosts.filter(({ node }) => node === undefined)
  const loseDisk = (host: Host): void => {
    const isLate = !isLookupWhole && hosts.length + lost.length >= 5
    // An operator who empties a second disk while one heals is beyond the promise.
    if (damages.isAsking || damages.has(host)) return
    const gone = [...lost, ...damages.healings]
    if (!mayLoseDisk(fleet, host, gone) || (isLate && fleet.clusters.size === 0)) return
    if (isLate) late.add(host)
    lost.push({ id: idOf(host), at: fleet.clock.now() })
    fleet.loseDisk(host)
  }
  const restart = (host: Host): void => {
    damages.kill(host)
    if (!isLookupWhole && random() < 0.5) fleet.move(host)
    start(host)
  }
  const damage = (...some: Host[]): void => {
    damages.add(...some)
    some.forEach(start)
  }
  const faults: readonly ((host: Host) => unknown)[] = [
    () => stopped().map(start),
    () => stopped().map(start),
    () => start(fleet.pick(stopped())),
    (host) => damages.kill(host),
    (host) => fleet.beginLeaving(host, { waitForSuccessor: random() < 0.3, timeout: 5_000 }),
    restart,
    loseDisk,
    loseDisk,
    damage,
    (host) => (random() < 0.5 ? damage(host, fleet.pick(hosts)!) : damages.repair(host)),
    () => (network.apart = hosts.filter(() => random() < 0.3).map(({ address }) => address)),
    () => (network.apart = []),
    () => (network.apart = []),
  ]

  checkAdvice(fleet)
  fleet.writeEvery = 1_000
  fleet.lookup = isLookupWhole ? () => hosts : partialLookups(fleet)
  const slowShare = random() * 0.15
  network.delayOf = () => random() * (random() < slowShare ? 4_000 : 100)
  for (const host of hosts) if (random() < 0.85) start(host)
  for (let i = 0; i < FAULTS; i++) {
    await fleet.run(random() < 0.05 ? 12_000 : random() ** 2 * 3_000)
    fleet.pick(faults)!((random() < 0.3 && fleet.leader) || fleet.pick(hosts)!)
  }

  network.apart = []
  network.delayOf = () => 2
  fleet.lookup = () => hosts
  await fleet.until('all have left', () => fleet.running.every(({ isLeaving }) => !isLeaving))
  stopped().forEach(start)
  await fleet.until('each damaged replica has healed or refused', () => !damages.isAsking)
  for (const host of hosts) damages.repair(host)
  stopped().forEach(start)
  await fleet.whole()
  await fleet.verify()
  return damages.healings.length
}

/** Some replicas never see some others, and each lookup may fail, lack more, or list dead ones. */
function partialLookups(fleet: Fleet): Fleet['lookup'] {
  const { hosts, random } = fleet
  const visible = new Map(hosts.map((host) => [host, hosts.filter(() => random() < 0.85)]))
  return (host) =>
    random() < 0.1
      ? undefined
      : visible.get(host)!.filter(({ node }) => random() < (node ? 0.8 : 0.03))
}

export interface Loss {
  readonly id: string
  readonly at: number
}

/** Only an operator helps after the loss of an initiator, or of two voters. */
export function mayLoseDisk(fleet: Fleet, { saved }: Host, lost: readonly Loss[]): boolean {
  if (saved === undefined || (saved.attempts > 0 && fleet.acknowledged.length === 0)) return false
  const { leader, clock } = fleet
  if (leader === undefined || lost.length === 0) return lost.length === 0
  const { members, commitIndex } = statusOf(leader)
  const isSettled = commitIndex > 0 && members.index <= commitIndex && members.outgoing.length === 0
  return (
    isSettled &&
    lost.every(({ id, at }) => !members.voters.includes(id) && clock.now() - at > 2_000)
  )
}
