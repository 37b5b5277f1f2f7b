import { filter, from, map, Subject, type Observable, type OperatorFunction } from 'rxjs'
import { describe, expect, it, vi } from 'vitest'
import { isDeferrable } from '../../../lib/protocol/additions/shortcuts/deferral.ts'
import { isRoutine } from '../../../lib/protocol/additions/shortcuts/routine.ts'
import type { State } from '../../../lib/protocol/state.ts'
import { reduce } from '../../../lib/protocol/step.ts'
import type { Step } from '../../../lib/protocol/turn.ts'
import { Broadcast } from '../../../lib/support/broadcast.ts'
import { leader, members, role } from '../../../node/hotStreams.ts'
import { readingAndWriting } from '../../support/faulty/readingAndWriting.ts'
import { releaseUnless } from '../../support/releaseTier.ts'

function valuesOf<T>(source: Observable<T>): T[] {
  const values: T[] = []
  source.subscribe((value) => values.push(value))
  return values
}

/** Returns what each node of a cluster under faults has emitted. */
function record(seed: number) {
  const nodes: { steps: Step[]; leaders: unknown[]; roles: unknown[]; members: unknown[] }[] = []
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  readingAndWriting(seed, (node) =>
    nodes.push({
      steps: valuesOf(
        node.trace$.pipe(
          filter((trace) => trace.type === 'step'),
          map(({ step }) => step),
        ),
      ),
      leaders: valuesOf(node.leader$),
      roles: valuesOf(node.role$),
      members: valuesOf(node.members$),
    }),
  )
  warn.mockRestore()
  return nodes
}

/** Each step but the first, with the state before it. */
const withBefore = (steps: readonly Step[]) =>
  steps.slice(1).map((step, i) => [steps[i]!.state, step] as const)

/** All of a step that effects act on. */
function outputOf({ state, save, disk, send, committed, applied, answers }: Step) {
  const due = state.role.type === 'leader' ? state.role.commitUnsentSince : state.role.type
  return { save, disk, send, committed, applied, answers, due }
}

for (const seed of [1, 2, 3, 4])
  describe(`a cluster under faults, with seed ${seed}`, releaseUnless(seed <= 2), () => {
    it('skips most steps, and no change of the leader, a role or the members', () => {
      const nodes = record(seed)
      for (const node of nodes) {
        const states = node.steps.map(({ state }) => state)
        const viewOf = <T>(view: OperatorFunction<State, T>) => valuesOf(from(states).pipe(view))
        expect(node.leaders).toEqual(viewOf(leader))
        expect(node.roles).toEqual(viewOf(role))
        expect(node.members.slice(-viewOf(members).length)).toEqual(viewOf(members))
      }
      const all = nodes.flatMap(({ steps }) => withBefore(steps))
      expect(all.filter((pair) => isRoutine(...pair)).length).toBeGreaterThan(all.length / 2)
    })

    it('delays only events that would have had no effect', () => {
      const kinds = new Set<string>()
      for (const [before, { events }] of record(seed).flatMap(({ steps }) => withBefore(steps))) {
        const count = events.findIndex((event) => !isDeferrable(before, event))
        const delayed = count < 0 ? events : events.slice(0, count)
        if (delayed.length === 0) continue
        const { at } = delayed.at(-1)!
        const idle = reduce(before, [
          { type: 'notice', source: 'engine', code: '', message: '', at },
        ])
        expect(outputOf(reduce(before, delayed))).toEqual(outputOf(idle))
        for (const event of delayed)
          kinds.add(event.type === 'received' ? event.envelope.message.type : event.type)
      }
      expect([...kinds].sort()).toEqual(['appended', 'heartbeatReply', 'saved'])
    })
  })

describe('a broadcast', () => {
  it('keeps the order of all subscribers, and spares some the routine', () => {
    const [broadcast, heard$] = [new Broadcast<string>(), new Subject<string>()]
    const heard = valuesOf(heard$)
    for (const [i, kind] of (['all$', 'notable$', 'withResults$', 'all$'] as const).entries()) {
      broadcast[kind].subscribe({
        next: (value) => heard$.next(`${value}${i}`),
        complete: () => heard$.next(`|${i}`),
      })
    }
    broadcast.next('a', false)
    broadcast.next('r', true)
    broadcast.next('R', true, true)
    broadcast.complete()
    broadcast.next('r', true)
    expect(heard.join(' ')).toBe('a0 a1 a2 a3 r0 r3 R0 R2 R3 |0 |1 |2 |3')
    expect(broadcast.observed).toBe(false)
  })
})
