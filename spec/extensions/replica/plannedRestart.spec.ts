import { expect, it } from 'vitest'
import { Fleet, formed, waitingOf, warningsOf } from '../../../tools/sim/replicas/fleet.ts'

it.each(['the leader', 'a follower'])(
  'after a planned stop of %s, the others warn only after a minute, and nobody speaks of standbys',
  async (who) => {
    const fleet = new Fleet(1)
    const hosts = await formed(fleet)
    fleet.writeEvery = NaN
    await fleet.leave([hosts.find((host) => (host === fleet.leader) === (who === 'the leader'))!])
    await fleet.run(50_000)
    expect(hosts.flatMap(warningsOf)).not.toContain('replica-waiting')
    await fleet.run(20_000)
    expect(hosts.flatMap(warningsOf)).toContain('replica-waiting')
    const messages = hosts.flatMap(({ notices }) => notices.map(({ message }) => message))
    expect(messages.join()).not.toContain('standby')
  },
)

it('after a planned stop, the leader names its failing lookup, which could hide the next replica', async () => {
  const fleet = new Fleet(1)
  const hosts = await formed(fleet)
  fleet.writeEvery = NaN
  const leader = fleet.leader!
  await fleet.leave([hosts.find((host) => host !== leader)!])
  await fleet.run(15_000)
  expect(waitingOf(leader)?.message).toMatch(/after the shutdown of [\w-]+$/)
  fleet.lookup = () => undefined
  await fleet.run(15_000)
  expect(waitingOf(leader)?.message).toMatch(/after the shutdown of .*SERVFAIL/)
})
