import assert from 'node:assert/strict'
import { checkBoundary } from './checkers.ts'
import { Fleet, formed, statusOf, waitingOf, type Host, type Scenarios } from './fleet.ts'
import { mistake } from './neighboursRun.ts'

/** Another deployment with the same secret. Both must keep to themselves. */
function neighbourOf(fleet: Fleet, mayAlarm = false): Fleet {
  const staging = new Fleet(Math.floor(fleet.random() * 2 ** 31), fleet)
  checkBoundary(fleet)
  checkBoundary(staging, () => mayAlarm)
  return staging
}

const startAt = (fleet: Fleet, { address }: Host, host = fleet.create()): Host =>
  fleet.start(Object.assign(host, { address }))

/** A replica of staging stops, and one of production gets its address while the first of staging still probes it. */
async function loseAddress(production: Fleet, isLookupDown: boolean): Promise<void> {
  await formed(production)
  const staging = neighbourOf(production)
  const [, gone] = staging.add(2) as [Host, Host]
  await staging.run(1_000)
  if (isLookupDown) staging.lookup = () => undefined
  staging.kill(gone)
  await staging.run(1_000)
  startAt(production, gone)
  await staging.run(2_000)
  staging.lookup = () => staging.running
  staging.add(2)
  await staging.whole()
  await staging.verify()
}

export const boundaryScenarios: Scenarios = {
  async 'an empty replica at the address of a stopped voter of another deployment keeps to its own'(
    production,
  ) {
    const [gone] = (await formed(production)) as [Host]
    const staging = neighbourOf(production)
    production.kill(gone)
    startAt(staging, gone)
    await staging.run(4_000)
    staging.add(2)
    await staging.whole()
    await staging.run(4_000)
    await staging.verify()
    await production.verify()
  },

  'an address that the lookup has dropped leads to no cluster': (production) =>
    loseAddress(production, false),

  'an address from before a failure of the lookup leads to no cluster': (production) =>
    loseAddress(production, true),

  async 'an empty replica agrees to no bootstrap of a deployment that wrongly lists it'(
    production,
  ) {
    const staging = neighbourOf(production)
    const [stranger] = staging.add(1) as [Host]
    production.lookup = () => [...production.running, stranger]
    const [initiator] = production.add(2) as [Host]
    await production.run(4_000)
    assert.deepEqual([initiator.saved?.attempts, stranger.saved?.reservation], [1, undefined])
  },

  async 'after a wrong lookup is corrected, the alarm ends and the newcomer joins'(production) {
    const staging = neighbourOf(production, true)
    staging.add(3)
    await formed(production)
    await mistake(staging, production)
    await staging.verify()
  },

  async 'a newcomer joins neither of two clusters that its lookup drops'(production) {
    const staging = neighbourOf(production, true)
    staging.add(3)
    await formed(production)
    const [newcomer] = staging.add(1) as [Host]
    let wrong = [...staging.running, ...production.running]
    staging.lookup = (host) => (host === newcomer ? wrong : staging.running.slice(0, 3))
    await staging.run(1_000)
    assert.equal(waitingOf(newcomer)?.code, 'two-clusters')
    // It has heard production last, and so forgets it last.
    staging.network.apart = staging.hosts.slice(0, 3).map(({ address }) => address)
    await staging.run(2_000)
    wrong = []
    await staging.run(12_000)
    assert.equal(statusOf(newcomer).lastIndex, 0)
  },

  async 'members at new addresses find each other by the lookup of one'(fleet) {
    const hosts = await formed(fleet)
    fleet.kill(...hosts)
    fleet.lookup = (host) => (host === hosts[0] ? hosts : undefined)
    for (const host of hosts) fleet.move(host)
    for (const host of hosts) fleet.start(host)
    await fleet.whole()
    await fleet.verify()
  },
}
