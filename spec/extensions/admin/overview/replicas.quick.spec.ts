import { expect, it } from 'vitest'
import type { ServerEvent } from '../../../../extensions/admin/overview/report.ts'
import { shortId } from '../../../../extensions/admin/overview/view/format.ts'
import { members, NOON, Story, textOf } from './story.ts'

const pod = (end: string): string => `shop-backend-7d9f8b6c5d-${end}-3f9a0123456789ab`
const [a, b, old, next] = [pod('aaaaa'), pod('bbbbb'), pod('ccccc'), pod('x2k4p')]

const cluster = (): Story =>
  new Story([...members(a, b, next), { ...members(old)[0]!, role: 'learner' }], a).led(
    a,
    2,
    9_000,
    {
      isReplica: true,
    },
  )

const eventsOf = (story: Story): string[] => story.view().events.map(({ text }) => textOf(text))

it.each([
  [next, 'x2k4p-3f9a'],
  ['rxraft-0-3f9a0123456789ab', 'rxraft-0-3f9a'],
  ['shop-production-12-3f9a0123456789ab', '…tion-12-3f9a'],
  [`/data/${next}`, `/data/${next}`],
  ['a-long-name-that-somebody-chose', 'a-long-name-that-somebody-chose'],
])('the short name of %s is %s', (id, name) => expect(shortId(id)).toBe(name))

it('the advice to start replicas names their addresses, which tell processes of one host apart', () => {
  const ids = ['1111', '2222', '3333'].map((disk) => `vm-${disk}0123456789ab`)
  const local = ids.map((id, i) => ({ id, role: 'voter' as const, peer: `127.0.0.1:770${i + 1}` }))
  const story = new Story(local, ids[0]).led(ids[0]!, 2, 9_000, { isReplica: true })
  const adviceWithout = (id: string) =>
    shortId(textOf(story.lost(id).wait(9_000).view().health.detail))
  expect(adviceWithout(ids[1]!)).toContain('Start vm-2222 (127.0.0.1:7702) again')
  expect(adviceWithout(ids[2]!)).toContain(
    'Start vm-2222 (127.0.0.1:7702) or vm-3333 (127.0.0.1:7703) again',
  )
})

it('a vote that moves is one event, whichever steps each server has seen', () => {
  const at = NOON - 5_000
  const demoted: ServerEvent = { type: 'changed', at: at + 900, peer: old, role: 'learner' }
  const message = `${next} votes, ${old} is a standby`
  const story = cluster()
    .report(a, {
      events: [
        { type: 'joined', at, peer: next, role: 'learner' },
        { type: 'changed', at: at + 500, peer: next, role: 'voter' },
        demoted,
        { type: 'notice', at: at + 900, code: 'members-healed', message, about: undefined },
      ],
    })
    .report(b, { events: [{ type: 'joined', at: at + 600, peer: next, role: 'voter' }, demoted] })
  expect(eventsOf(story)).toEqual([
    '**x2k4p-3f9a took the vote** of ccccc-3f9a',
    '**x2k4p-3f9a joined**, as a standby',
  ])
})

it('the diagram has short names and standbys, and an opened row the whole id', () => {
  const leads: ServerEvent = { type: 'leads', at: NOON, term: 2, took: 4, votes: [], from: old }
  const story = cluster().report(a, { events: [leads] })
  const { servers, changesOfLeader } = story.lost(b).wait(5_000).view()
  expect(changesOfLeader[0]!.text).toBe('ccccc-3f9a hands over to aaaaa-3f9a, in 4 ms')
  expect(servers.find(({ id }) => id === b)!.line.note?.text).toBe('bbbbb-3f9a stopped answering')
  const standby = servers.find(({ id }) => id === old)!
  expect([standby.label, standby.facts[0]]).toEqual(['standby, no vote', ['Id', old]])
})
