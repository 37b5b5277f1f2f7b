import { describe, expect, it } from 'vitest'
import { unreachable } from '../../../../extensions/admin/overview/view/health.ts'
import { bandOf, DAY, members, Story } from './story.ts'

describe('the first sentence about a cluster', () => {
  it('healthy', () => {
    expect(bandOf(new Story().led('b', 12, 3 * DAY).view())).toEqual([
      'fine',
      'Healthy. One server to spare.',
      '**b has led** for 3 days, in term 12.',
      'any one may fail',
    ])
  })

  it('a server of another cluster at the address of a member is named, and does not count', () => {
    const story = new Story().led('b', 12, 3 * DAY, { identity: 'a'.repeat(32) })
    const roles = [{ at: story.now, role: 'leader', term: 99, leader: 'c' } as const]
    const view = story.report('c', { facts: { identity: 'c'.repeat(32) }, roles }).view()
    expect([view.leader?.id, view.health.spareServers]).toEqual(['b', 0])
    expect(bandOf(view).slice(0, 3)).toEqual([
      'warning',
      'Two clusters answer.',
      expect.stringContaining('**aaaaaaaa… (a, b) and cccccccc… (c) share no data.** Keep one.'),
    ])
    expect(story.lost('c').view().health.headline).toBe('Working. No server to spare.')
  })

  it('new replicas at the addresses of lost voters make no majority, and hide no remedy', () => {
    const waiting = { code: 'no-quorum', message: 'the quorum is lost', remedy: 'Recover a' }
    const story = new Story().led('b', 12, 3 * DAY)
    const roles = [{ at: story.now, role: 'follower', term: 12, leader: undefined } as const]
    story.report('a', { facts: { waiting }, roles })
    for (const id of ['b', 'c']) story.report(id, { facts: { id: `new-${id}` }, roles })
    expect(bandOf(story.wait(6_000).view()).slice(1, 3)).toEqual([
      'No majority. Writes are refused.',
      '**The quorum is lost.** Recover a.',
    ])
  })

  it('a blocked consumer counts if it is paused, or behind at the leader', () => {
    const mailer = { name: 'mailer', position: 4, lag: 3, blockedAt: 5, state: 'behind' } as const
    const story = new Story().led('b', 12, 3 * DAY)
    story.report('a', { facts: { blockedConsumers: [mailer] } })
    expect(story.view().health.level).toBe('fine')
    story.report('b', { facts: { blockedConsumers: [mailer] } })
    expect(bandOf(story.view()).slice(0, 3)).toEqual([
      'warning',
      'Working. A consumer is blocked.',
      '**Commits wait for mailer:** run rxraft consumers. **b has led** for 3 days, in term 12.',
    ])
    expect(bandOf(story.lost('c').view()).slice(1, 3)).toEqual([
      'Working. No server to spare.',
      expect.stringContaining('Commits wait for mailer'),
    ])
    expect(story.lost('b').view().blockedConsumers).toEqual([])
    story.report('a', { facts: { blockedConsumers: [{ ...mailer, state: 'paused' }] } })
    expect(story.view().blockedConsumers).toHaveLength(1)
  })

  it('an archive that fails is in the headline, and its last known cost in an outage', () => {
    const archive = { target: 'tape', backupEvery: DAY, index: 4, time: 0, lag: 3, behind: 5_000 }
    const story = new Story().led('b', 12, 3 * DAY)
    story.report('b', { facts: { id: 'b', archives: [{ ...archive, isFailing: true }] } })
    expect(bandOf(story.view()).slice(0, 2)).toEqual(['warning', 'Working. Backups fail.'])
    const cost = 'Last known: a loss of all servers would cost 3 entries'
    expect(unreachable(story.view().health, 1).detail.at(-1)).toContain(cost)
    story.lost('b').lost('c')
    const roles = [{ at: story.now, role: 'follower', term: 12, leader: undefined } as const]
    story.report('a', { facts: { archives: [{ ...archive, isFailing: false }] }, roles })
    expect(bandOf(story.wait(6_000).view()).slice(0, 3)).toEqual([
      'outage',
      'No majority. Writes are refused.',
      expect.stringContaining(cost),
    ])
  })

  it('one server', () => {
    expect(bandOf(new Story(members('a')).led('a', 2, 3 * DAY).view())).toEqual([
      'fine',
      'Healthy. This is the only server.',
      '**a has led** for 3 days, in term 2.',
      '',
    ])
  })

  it('one voter beside a learner', () => {
    const [a, b] = members('a', 'b')
    const story = new Story([a!, { ...b!, role: 'learner' }]).led('a', 2, 3 * DAY)
    expect(bandOf(story.view()).slice(1, 3)).toEqual([
      'Healthy. One server votes.',
      expect.stringContaining('Add a third server, and run rxraft members promote'),
    ])
  })

  it('one voter beside two learners, of which one has stopped', () => {
    const [a, ...others] = members('a', 'b', 'c')
    const learners = others.map((it) => ({ ...it, role: 'learner' as const }))
    const story = new Story([a!, ...learners]).led('a', 2, 3 * DAY)
    expect(bandOf(story.view())[2]).not.toContain('Add a third server')
    expect(bandOf(story.lost('c').view())[2]).toContain('Add a third server')
  })

  it('electing', () => {
    expect(
      bandOf(
        new Story()
          .led('b', 12, 3 * DAY)
          .lost('b')
          .wait(400)
          .view(),
      ),
    ).toEqual([
      'warning',
      'Electing a leader.',
      '**b stopped answering** 0.4 s ago. Clients repeat their writes until there is a new leader.',
      'both are needed',
    ])
  })

  it('no server to spare', () => {
    const story = new Story()
      .led('b', 12, 3 * DAY)
      .lost('b')
      .wait(1_000)
    story.report('c', { roles: [{ at: story.now, role: 'leader', term: 13, leader: 'c' }] })
    story.report('a', { roles: [{ at: story.now, role: 'follower', term: 13, leader: 'c' }] })
    expect(bandOf(story.wait(23_000).view())).toEqual([
      'warning',
      'Working. No server to spare.',
      '**b has been down** for 24 s. **c has led** for 23 s, in term 13. Start b again, or replace it.',
      'both are needed',
    ])
  })

  it('no majority', () => {
    expect(bandOf(new Story().led('b', 12, DAY).lost('b').lost('c').wait(38_000).view())).toEqual([
      'outage',
      'No majority. Writes are refused.',
      'Only a answers, and 2 of 3 must agree. **Start b or c again.** Stale reads still work.',
      'one more is needed',
    ])
  })

  it('disks full', () => {
    const story = new Story().led('b', 12, 3 * DAY, { full: 'disk' })
    expect(bandOf(story.view())).toEqual([
      'outage',
      'Disks full. Writes are refused.',
      '**Make room on two servers,** and writes go on by themselves. Reads still work.',
      'two need room',
    ])
  })

  it('no leader for 5 s', () => {
    const story = new Story().led('b', 12, 3 * DAY).wait(1)
    for (const id of ['a', 'b', 'c'])
      story.report(id, {
        roles: [{ at: story.now, role: 'candidate', term: 13, leader: undefined }],
      })
    expect(bandOf(story.wait(5_000).view())).toEqual([
      'outage',
      'No leader. Writes are refused.',
      '**No server can win.** Check the network between them, and look for peer-refused in their logs.',
      '',
    ])
  })

  it('no server answers', () => {
    const story = new Story().led('b', 12, 3 * DAY)
    story.now += 5_000
    expect(bandOf(story.view())).toEqual([
      'outage',
      'No server answers.',
      'Last seen at 12:00:00. This page keeps trying. Servers that it cannot reach may still be serving.',
      'any one may fail',
    ])
  })
})
