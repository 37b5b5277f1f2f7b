import assert from 'node:assert/strict'
import { checkAdvice, DRASTIC } from './checkers.ts'
import { assertWaits, formed, waitingOf, type Fleet, type Host, type Scenarios } from './fleet.ts'

/** Asserts that a replica names the cause, and advises nothing that can lose data. */
function assertHarmless(host: Host, code: string, ...words: string[]): void {
  assertWaits(host, code, ...words)
  assert.doesNotMatch(waitingOf(host)!.remedy, DRASTIC)
}

/** Restarts a cluster at new addresses, with another lookup. */
async function moveAll(fleet: Fleet, lookup: Fleet['lookup']): Promise<Host[]> {
  const hosts = await formed(fleet)
  fleet.kill(...hosts)
  fleet.lookup = lookup
  for (const host of hosts) fleet.move(host)
  for (const host of hosts) fleet.start(host)
  checkAdvice(fleet)
  await fleet.run(11_000)
  return hosts
}

export const adviceScenarios: Scenarios = {
  async 'members whose lookup fails name it, and advise no recovery'(fleet) {
    for (const host of await moveAll(fleet, () => undefined))
      assertHarmless(host, 'lookup-failed', 'SERVFAIL', 'no quorum')
    fleet.lookup = () => fleet.running
    await fleet.whole(5_000)
  },

  async 'members whose lookup lists only themselves advise no recovery'(fleet) {
    for (const host of await moveAll(fleet, (own) => [own]))
      assertHarmless(host, 'no-quorum', 'lists 1 of 3')
  },

  async 'a replica that has waited long gives no drastic advice before the first election'(fleet) {
    const [first] = fleet.add(1) as [Host]
    fleet.checkers.push(() => assert.doesNotMatch(waitingOf(first)?.remedy ?? '', DRASTIC))
    await fleet.run(6_000)
    fleet.add(2)
    await fleet.whole()
  },

  async 'a failing handshake is named, and nobody advises a recovery or a restore'(fleet) {
    await formed(fleet, 5)
    const [refused, ...others] = fleet.voters as [Host, Host, Host]
    const empty = fleet.create()
    fleet.network.otherSecret = [...others, empty].map(({ address }) => address)
    fleet.lookup = (host) => (host === empty ? [empty, refused] : fleet.running)
    fleet.start(empty, { bootstrap: false })
    checkAdvice(fleet)
    await fleet.run(11_000)
    assertHarmless(refused, 'no-quorum', `${others[0].address} (the secrets differ)`)
    assertHarmless(empty, 'no-cluster', `${refused.address} (the secrets differ)`)
  },
}
