import assert from 'node:assert/strict'
import { checkAdvice, checkBoundary } from './checkers.ts'
import { Fleet, idOf, statusOf, waitingOf, type Host } from './fleet.ts'
import { mayLoseDisk, type Loss } from './randomRun.ts'

const FAULTS = 20

/** A free address is in no lookup and no open probe after so long, but it still lingers. */
const REUSE_MS = 2_000

/**
 * Two deployments with one secret take each other's free addresses, while lookups and handshakes fail. Each must keep to
 * itself, and end as one whole cluster. Then a wrong lookup may raise an alarm, which must end with it.
 */
export async function neighboursRun(first: Fleet): Promise<void> {
  const { random, network } = first
  const second = new Fleet(Math.floor(random() * 2 ** 31), first)
  const fleets = [first, second]
  const failing = new Set<Host>()
  let isLookupWrong = false
  for (const fleet of fleets) {
    fleet.writeEvery = 1_000
    fleet.lookup = (host) =>
      failing.has(host) ? undefined : fleet.running.filter(() => random() < 0.9)
    for (let left = random() < 0.7 ? 3 : 4; left > 0; left--) fleet.create()
    checkAdvice(fleet)
    checkBoundary(fleet, () => isLookupWrong && fleet === second)
  }
  const start = starter(fleets)
  const faults = fleets.map((fleet) => faultsOf(fleet, failing, start))

  network.delayOf = () => random() * (random() < 0.05 ? 4_000 : 100)
  for (const host of first.hosts) start(first, host)
  await first.run(random() * 6_000)
  for (let i = 0; i < FAULTS; i++) {
    const side = Number(random() < 0.5)
    first.pick(faults[side]!)!(first.pick(fleets[side]!.hosts)!)
    await first.run(random() < 0.1 ? 7_000 : random() ** 2 * 3_000)
  }

  failing.clear()
  network.otherSecret = []
  network.delayOf = () => 2
  for (const fleet of fleets) {
    fleet.lookup = () => fleet.running
    for (const host of fleet.hosts) start(fleet, host)
  }
  for (const fleet of fleets) await fleet.whole()
  if (random() < 0.3) {
    isLookupWrong = true
    await mistake(second, first)
  }
  for (const fleet of fleets) await fleet.verify()
}

type Start = (fleet: Fleet, host: Host) => void

/** Starts a stopped host, if possible at an address that the other deployment has had. */
function starter(fleets: readonly Fleet[]): Start {
  const used = new Map<string, { fleet: Fleet; at: number }>()
  const note = (fleet: Fleet): void => {
    for (const { address } of fleet.running) used.set(address, { fleet, at: fleet.clock.now() })
  }
  for (const fleet of fleets) fleet.checkers.push(() => note(fleet))
  return (fleet, host) => {
    if (host.node !== undefined) return
    const free = [...used].filter(
      ([, last]) => last.fleet !== fleet && fleet.clock.now() - last.at > REUSE_MS,
    )
    const [address] = fleet.pick(free) ?? []
    if (address === undefined) fleet.move(host)
    else host.address = address
    fleet.start(host, { bootstrap: fleet.acknowledged.length > 0 ? false : 3 })
    note(fleet)
  }
}

function faultsOf(fleet: Fleet, failing: Set<Host>, start: Start): ((host: Host) => unknown)[] {
  const { hosts, network, random } = fleet
  const lost: Loss[] = []
  const startAll = (): void => hosts.forEach((host) => start(fleet, host))
  const replace = (host: Host): void => {
    if (fleet.acknowledged.length > 0 && mayLoseDisk(fleet, host, lost)) {
      lost.push({ id: idOf(host), at: fleet.clock.now() })
      fleet.loseDisk(host)
    }
    fleet.kill(host)
    start(fleet, host)
  }
  const mend = (): void => {
    failing.clear()
    network.otherSecret = []
  }
  return [
    startAll,
    startAll,
    (host) => start(fleet, host),
    (host) => fleet.kill(host),
    () => fleet.kill(...hosts.filter(() => random() < 0.7)),
    replace,
    replace,
    (host) => failing.add(host),
    () => hosts.forEach((host) => failing.add(host)),
    () => (network.otherSecret = hosts.filter(() => random() < 0.4).map(({ address }) => address)),
    mend,
    mend,
  ]
}

/** The lookup also lists the other deployment for a while. A newcomer waits, and joins its own cluster afterwards. */
export async function mistake(fleet: Fleet, other: Fleet): Promise<void> {
  const isAlarmed = (host: Host): boolean => waitingOf(host)?.code === 'two-clusters'
  fleet.lookup = () => [...fleet.running, ...other.running]
  const [newcomer] = fleet.add(1) as [Host]
  await fleet.until('all raise the alarm', () => fleet.running.every(isAlarmed), 5_000)
  await fleet.run(fleet.random() * 3_000)
  assert.equal(statusOf(newcomer).lastIndex, 0)
  fleet.lookup = () => fleet.running
  await fleet.until('the alarm ends', () => !fleet.running.some(isAlarmed), 12_000)
  await fleet.whole(5_000)
}
