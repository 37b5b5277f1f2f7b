import { describe, expect, it } from 'vitest'
import { canCommit } from '../../../../extensions/admin/ui/acts/afterwards.ts'
import type { Commits, PeerFacts } from '../../../../extensions/admin/overview/report.ts'
import { termColors } from '../../../../extensions/admin/ui/termColors.ts'
import { bandOf, DAY, members, NOON, Story, textOf } from './story.ts'

const healthy = (): Story => new Story().led('b', 12, DAY)
const detailOf = (story: Story) => bandOf(story.view())[2]
const eventsOf = (story: Story) => story.view().events.map(({ text }) => textOf(text))

/** The leader reports this about c. */
const aboutC = (story: Story, facts: Partial<PeerFacts>): Story =>
  story.report('b', {
    facts: { snapshotBytes: 1.4e9, peers: [{ id: 'c', isAnswering: true, behind: 0, ...facts }] },
  })

const commits = (after: number, index: number, count: number): Commits => ({
  at: NOON + after,
  index,
  count,
  bytes: 100 * count,
  term: 12,
})

describe('a server in the view', () => {
  it('is not to spare while it is behind, and its line ends early', () => {
    const story = aboutC(healthy(), { behind: 14_000 }).report('c', { facts: { diskWrite: 240 } })
    expect(detailOf(story)).toBe('**c is 14 s behind**, because its disk is slow.')
    expect(story.view().health.spareServers).toBe(0)
    expect(story.view().servers[2]!.line.appliedUntil).toBe(NOON - 14_000)
  })

  it('is not to spare if it reports but the leader does not hear it', () => {
    expect(detailOf(aboutC(healthy(), { isAnswering: false }))).toBe(
      '**c has no contact** with the leader.',
    )
  })

  it('counts if only its HTTP port is out of reach', () => {
    expect(aboutC(healthy(), {}).lost('c').wait(5_000).view().health.spareServers).toBe(1)
  })

  it('shows how much of the snapshot it has copied, and the time left', () => {
    const story = aboutC(healthy(), { copied: { bytes: 0.84e9, took: 60_000 } })
    expect(story.view().servers[2]).toMatchObject({
      label: 'joins',
      joining: { text: '60 %: 0.8 of 1.4 GB copied' },
      behind: { text: '40 s left' },
    })
  })

  it('has a past that another server remembers if it failed before anybody looked', () => {
    const at = NOON - DAY
    const story = new Story()
      .lost('b')
      .lost('c')
      .report('a', {
        since: at,
        facts: { startedAt: at, members: members('a', 'b', 'c') },
        roles: [{ at, role: 'follower', term: 12, leader: 'b' }],
        events: [{ type: 'peerLost', peer: 'b', at: NOON - 38_000 }],
      })
    const [, b, c] = story.view().servers
    expect(b!.line.spans).toEqual([{ from: at, to: NOON - 38_000, role: 'leader', term: 12 }])
    expect([b!.behind.text, c!.behind.text]).toEqual(['down, 38 s', 'no answer'])
  })

  it('has a gap from its stop to its start, also when its first report comes twice', () => {
    const story = healthy().report('c', { events: [{ type: 'stopped', at: NOON }] })
    const at = story.lost('c').wait(45_000).now
    const first = {
      since: at,
      facts: { startedAt: at },
      roles: [{ at, role: 'follower', term: 12, leader: 'b' }],
      events: [{ type: 'started', at, version: '0.2.0' }],
    } as const
    story.report('c', first).wait(1_000).report('c', first)
    expect(story.view().servers[2]!.line.spans).toMatchObject([{ to: NOON }, { from: at }])
    expect(eventsOf(story)).toEqual(['c was started, as version 0.2.0', 'c was stopped'])
  })

  it('may have the name of a property of all objects', () => {
    const story = new Story(members('a', 'constructor', '__proto__')).led('constructor', 1, DAY)
    expect(story.view().health.spareServers).toBe(1)
  })
})

describe('the view of a cluster', () => {
  it('counts each commit once, in the second in which the first server applied it', () => {
    const story = healthy()
      .wait(3_000)
      .report('c', { commits: [commits(2_900, 207, 200)] })
      .report('a', { commits: [commits(990, 97, 90), commits(1_990, 207, 110)] })
      .report('b', { commits: [commits(999, 107, 100), commits(1_980, 207, 100)] })
    expect(story.view().commits.seconds.map(({ count }) => count)).toEqual([100, 100])
  })

  it('shows the commits of a new cluster at the same address', () => {
    const story = healthy()
      .report('a', { facts: { identity: 'old' }, commits: [commits(-9, 500, 5)] })
      .report('a', { facts: { identity: 'new' }, commits: [commits(0, 3, 1)] })
    expect(story.view().commits.headline).toBe('1 in the last minute')
  })

  it('lists the votes of an election, in a colour that the last term does not have', () => {
    const campaign = { at: NOON, term: 15, votes: { c: true } }
    const view = healthy().lost('b').report('c', { campaign }).wait(12).view()
    expect(view.election!.votes.map(({ text }) => text)).toEqual([
      'yes, for itself',
      'asked 12 ms ago',
      'no answer',
    ])
    expect([12, 15].map(termColors(view))).toEqual(['var(--term0)', 'var(--term1)'])
  })

  it('marks the slowest disk as not needed, even if it is the leader’s', () => {
    const write = { queue: 0.2, disk: 9, peers: { a: 2, c: 2.8 }, commit: 2.8, apply: 0.3, slow: 8 }
    const { headline, steps } = healthy().report('b', { facts: { write } }).view().write!
    expect(headline).toBe('A write takes 3.1 ms')
    expect(steps.filter(({ isNeeded }) => !isNeeded)).toMatchObject([{ name: 'b’s disk' }])
  })

  it('keeps an election among many snapshots, and tells once what all servers report', () => {
    const story = healthy().report('b', {
      events: [{ type: 'leads', at: NOON, term: 12, took: 9, votes: ['a'] }],
    })
    for (let i = 0; i < 120; i++)
      story.wait(1).report('b', { events: [{ type: 'snapshot', at: story.now, took: 5 }] })
    for (const id of 'abc')
      story.wait(1).report(id, { events: [{ type: 'removed', at: story.now, peer: 'd' }] })
    expect(eventsOf(story)).toEqual([
      '**d was removed**',
      'b took a snapshot, in 5 ms',
      '**b leads in term 12**: a voted for it',
    ])
  })

  it('names each start once', () => {
    const story = healthy()
    for (const id of 'abc')
      story
        .wait(2_000)
        .report(id, { events: [{ type: 'started', at: story.now, version: '0.2.0' }] })
    expect(eventsOf(story)).toEqual(['c was started, as version 0.2.0', 'a and b were started'])
  })

  it('says that new data is refused when one server is at its limit of memory', () => {
    const { health } = healthy()
      .report('c', { facts: { full: '--max-memory' } })
      .view()
    expect(health.headline).toBe('Limit reached. New data is refused.')
  })

  it.each([
    ['voter', 'Limit reached. New data is refused.', 'c has reached --max-old-space-size.'],
    ['learner', 'Working. No server to spare.', 'c is short of memory.'],
  ] as const)('tells what a full %s means to an application', (role, headline, words) => {
    const ids = members('a', 'b', 'c').map((it) => (it.id === 'c' ? { ...it, role } : it))
    const memory = { used: 9, limit: 9, isHigh: true } as const
    const view = new Story(ids)
      .led('b', 12, DAY, { host: 'application', diskWrite: 2 })
      .report('c', { facts: { full: '--max-old-space-size', memory } })
      .view()
    expect(view.health.headline).toBe(headline)
    expect(textOf(view.health.detail)).toContain(words)
    expect(textOf(view.health.detail)).not.toMatch(/keys|disk/)
    expect(view.servers[2]).toMatchObject({
      diskWrite: { text: '2.0 ms' },
      memoryUsed: { text: 'full' },
    })
    // A full cluster needs a larger server, or its consumer unblocked.
    expect(canCommit(view)).toBe(true)
  })

  it('shows the memory of each server that reports it, and warns only where the server does', () => {
    const { servers } = healthy()
      .report('a', { facts: { memory: { used: 95, limit: 100 } } })
      .report('b', { facts: { memory: { used: 82, limit: 100, isHigh: true } } })
      .view()
    expect(servers.map(({ memoryUsed }) => memoryUsed)).toEqual([
      { text: '95 %', level: 'fine', share: 0.95 },
      { text: '82 %', level: 'warning', share: 0.82 },
      undefined,
    ])
  })

  it('needs both majorities during a membership change', () => {
    expect(new Story().led('b', 12, DAY, { outgoing: ['a', 'b'] }).view().health.spareServers).toBe(
      0,
    )
  })
})
