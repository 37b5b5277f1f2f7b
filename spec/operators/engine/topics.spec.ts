import { switchMap, take } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { sendNote } from '../../../lib/protocol/notes.ts'
import { finish, patchTurn, send, startTurn, update } from '../../../lib/protocol/turn.ts'
import type { Step, Turn } from '../../../lib/protocol/turn.ts'
import { Steps, type Topic } from '../../../operators/engine/topics.ts'
import { Cluster } from '../../lib/protocol/harness/cluster.ts'

const TOPICS: Topic[] = ['notable', 'disk', 'network', 'leading', 'notes', 'snapshots', 'results']

const cluster = new Cluster('abc')
cluster.elect('a')
const turnOf = (id: string): Turn => startTurn(cluster.server(id).state)
const stepOf = (turn: Turn): Step => finish(turn, [])

/** The topics that get `step`, in the order in which they get it. */
function topicsOf(before: Turn, step: Step): Topic[] {
  const steps = new Steps(stepOf(before))
  const heard: Topic[] = []
  for (const topic of TOPICS) steps.about(topic).subscribe(() => heard.push(topic))
  steps.next(step)
  return heard
}

describe('a step reaches only the effects that it may have work for', () => {
  const idle = turnOf('b')
  const writing = update(idle, {
    snapshots: { writing: { meta: undefined, end: 0, isWhole: false } },
  })

  it.each<[string, Turn, Topic[]]>([
    ['nothing', idle, []],
    ['a save', patchTurn(idle, { hasNewBallot: true }), ['disk']],
    ['a message', send(idle, 'a', { type: 'full', term: 1 }), ['network']],
    ['a result', update(idle, { appliedIndex: 9 }), ['results']],
    ['a finding', update(idle, { comparison: { isAlert: true } }), ['results']],
    ['a full disk', update(idle, { disk: { isFull: true } }), ['results']],
    ['a new snapshot', writing, ['snapshots', 'results']],
    ['a chunk to capture', patchTurn(idle, { capture: 'next' }), ['snapshots']],
    [
      'a compaction',
      patchTurn(idle, { disk: [{ type: 'forget', before: 1 }] }),
      ['disk', 'snapshots'],
    ],
    [
      'another leader',
      update(idle, { role: { type: 'follower', leader: 'c', pendingReads: [] } }),
      TOPICS,
    ],
  ])('%s', (_, turn, topics) => {
    expect(topicsOf(idle, stepOf(turn))).toEqual(topics)
  })

  it('each step of a leader, and each during a snapshot', () => {
    expect(topicsOf(turnOf('a'), stepOf(turnOf('a')))).toEqual(['leading'])
    expect(topicsOf(writing, stepOf(writing))).toEqual(['snapshots', 'results'])
  })

  it('a note', () => {
    const [envelope] = sendNote(turnOf('a'), 'b', { type: 'membership' }).send
    const step = finish(idle, [{ type: 'received', at: 0, envelope: envelope! }])
    expect(topicsOf(idle, step)).toEqual(['notes'])
  })
})

it('an effect that subscribes during a step gets only the later ones', () => {
  const [first, second] = [stepOf(turnOf('b')), stepOf(turnOf('b'))]
  const steps = new Steps(first)
  const heard: Step[] = []
  const all$ = steps.about('all')
  all$
    .pipe(
      take(1),
      switchMap(() => all$),
    )
    .subscribe((step) => heard.push(step))
  steps.next(first)
  steps.next(second)
  expect(heard).toHaveLength(1)
  expect(heard[0]).toBe(second)
})
