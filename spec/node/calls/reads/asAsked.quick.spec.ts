import { expect, it } from 'vitest'
import { asAsked } from '../../../../node/machines/asAsked.ts'
import { Queries } from '../../../../node/machines/durable/queries.ts'

function create() {
  const last = { id: 0 }
  const query = {
    day: new Date(0),
    key: Buffer.from('ab'),
    ids: new Set([1]),
    owners: new Map([['ada', { seat: 1 }]]),
    rows: [...Array.from({ length: 300 }, (_, id) => ({ id })), last],
    cycle: [] as unknown[],
  }
  query.cycle.push(query)
  return query
}

it.each<[string, (query: ReturnType<typeof create>) => unknown]>([
  ['a Date', ({ day }) => day.setTime(1)],
  ['a Buffer', ({ key }) => key.fill(0)],
  ['a Set', ({ ids }) => ids.add(2)],
  ['an object in a Map', ({ owners }) => owners.get('ada')!.seat++],
  ['the last of many objects', ({ rows }) => rows.at(-1)!.id++],
])('a query that waits keeps %s as it was at the call', (_, change) => {
  const query = create()
  const asked = asAsked(query)
  expect(asked()).toBe(query)
  change(query)
  expect(asked()).toEqual(create())
})

it('a query that waits for a database keeps its value', () => {
  const queries = new Queries<{ id: number }, number>({ query: ({ id }) => id }, undefined)
  const answers: unknown[] = []
  const next = (answer: unknown): void => void answers.push(answer)
  const reused = { id: 0 }
  queries.pause()
  for (; reused.id < 2; reused.id++) queries.submit(reused, { next, error: next, complete() {} })
  queries.resume()
  expect(answers).toEqual([0, 1])
})
