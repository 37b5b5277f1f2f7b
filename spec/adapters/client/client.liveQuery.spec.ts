import type { Observable } from 'rxjs'
import { expect, it } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { TestCluster, useWireHere } from './harness.ts'

function record<T>(answers$: Observable<T>) {
  const answers: T[] = []
  const end = new Promise((resolve) => {
    const complete = () => resolve('complete')
    answers$.subscribe({ next: (it) => answers.push(it), error: resolve, complete })
  })
  return { answers, end, shows: (answer: T) => eventually(() => answers.at(-1) === answer) }
}

it.each(['tcp', 'ws'] as const)(
  'over %s, a live query emits each new answer once, through a transfer and a crash',
  async (wire) => {
    useWireHere(wire)
    const sites = await TestCluster.open()
    const client = sites.client()
    const live = record(client.liveQuery('count'))
    await live.shows(0)
    const leader = await sites.changeLeader()
    await client.apply(0)
    await client.apply(1)
    await live.shows(1)
    leader.stop()
    await client.apply(1)
    await live.shows(2)
    client.close()
    expect([live.answers, await live.end]).toEqual([[0, 1, 2], 'complete'])
  },
)
