import { from } from 'rxjs'
import { describe, expect, it } from 'vitest'
import type { Step } from '../../../lib/protocol/turn.ts'
import { identityNotices } from '../../../node/notices/identityNotices.ts'
import { Clusters, serverOn } from '../../lib/protocol/harness/identities.ts'
import { Server, type Fact } from '../../lib/protocol/harness/server.ts'

/** A server whose steps are kept. */
class Recorded extends Server {
  readonly steps: Step[] = []

  override take(...facts: readonly Fact[]): Step {
    const step = super.take(...facts)
    this.steps.push(step)
    return step
  }

  /** What its steps have said since the last time. */
  notices(): string[] {
    const told: string[] = []
    from(this.steps.splice(0))
      .pipe(identityNotices())
      .subscribe((event) => {
        if (event.type === 'notice') told.push(`${event.code}: ${event.message}`)
      })
    return told
  }
}

/** Servers of which the first ones have been elected. */
function led(servers: Readonly<Record<string, string>>, ...leaders: readonly string[]) {
  const members = Object.entries(servers).map(
    ([id, voters]) => new Recorded(serverOn(id, voters).config),
  )
  const world = new Clusters(members)
  for (const { id } of members) world.start(id)
  world.pass(500)
  for (const id of leaders) world.timeout(id)
  world.run()
  return { world, members }
}

describe('the notices about a cluster’s identity', () => {
  it('a notice on each server lists the initial members of the cluster', () => {
    const { members } = led({ a: 'abc', b: 'abc', c: 'abc' }, 'a')
    for (const member of members) {
      expect(member.notices()).toEqual([
        expect.stringMatching(
          /^cluster-bootstrapped: cluster \w{8}… was bootstrapped with a, b, c$/,
        ),
      ])
    }
  })

  it('one notice reports a peer of another cluster', () => {
    const { world, members } = led({ a: 'a', b: 'b' }, 'a', 'b')
    const [a, b] = members as [Recorded, Recorded]
    a.notices()
    const message = { type: 'heartbeatReply', term: 0, round: 0 } as const
    const greeting = { from: 'b', to: 'a', identity: b.state.cluster.identityOnDisk, message }
    world.start('a')
    world.hand(greeting)
    world.hand(greeting)
    expect(a.notices()).toEqual([
      expect.stringMatching(/^other-cluster: b belongs to cluster \w{8}…, and a to cluster \w{8}…/),
    ])
  })

  it('a notice reports that the log overrides the option `members`', () => {
    const { world, members } = led({ a: 'abc', b: 'abc', c: 'abc' }, 'a')
    const a = members[0]!
    const restart = (voters: string): string[] => {
      a.steps.length = 0
      world.start('a', voters)
      return a.notices()
    }
    expect(restart('abc')).toEqual([])
    const log = 'but the members in the log are a, b, c'
    expect(restart('a')).toEqual([
      `members-ignored: the option \`members\` has no effect: it names a, ${log}`,
    ])
    expect(restart('abcd')).toEqual([
      `members-ignored: the option \`members\` has no effect: it names a, b, c, d, ${log}. To add d, change the members`,
    ])
  })
})
