import { switchMap, take } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { sendNote } from '../../../lib/protocol/additions/notes/notes.ts'
import { finish, patchTurn, send, startTurn, update } from '../../../lib/protocol/turn.ts'
import type { Step, Turn } from '../../../lib/protocol/turn.ts'
import { Steps, type Concern } from '../../../operators/engine/concerns.ts'
import { Cluster } from '../../lib/protocol/harness/cluster.ts'

const CONCERNS: Concern[] = [
  'notable',
  'disk',
  'network',
  'leading',
  'notes',
  'snapshots',
  'results',
]

const cluster = new Cluster('abc')
cluster.elect('a')
const turnOf = (id: string): Turn => startTurn(cluster.server(id).state)
const stepOf = (turn: Turn): Step => finish(turn, [])

/** The concerns that get `step`, in the order in which they get it. */
function concernsOf(before: Turn, step: Step): Concern[] {
  const steps = new Steps(stepOf(before))
  const heard: Concern[] = []
  for (const concern of CONCERNS) steps.about(concern).subscribe(() => heard.push(concern))
  steps.next(step)
  return heard
}

describe('a step reaches only the effects that it may have work for', () => {
  const idle = turnOf('b')
  const writing = update(idle, {
    snapshots: { writing: { meta: undefined, end: 0, isWhole: false } },
  })

  it.each<[string, Turn, Concern[]]>([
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
      CONCERNS,
    ],
  ])('%s', (_, turn, concerns) => {
    expect(concernsOf(idle, stepOf(turn))).toEqual(concerns)
  })

  it('each step of a leader, and each during a snapshot', () => {
    expect(concernsOf(turnOf('a'), stepOf(turnOf('a')))).toEqual(['leading'])
    expect(concernsOf(writing, stepOf(writing))).toEqual(['snapshots', 'results'])
  })

  it('a note', () => {
    const [envelope] = sendNote(turnOf('a'), 'b', { type: 'membership' }).send
    const step = finish(idle, [{ type: 'received', at: 0, envelope: envelope! }])
    expect(concernsOf(idle, step)).toEqual(['notes'])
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
