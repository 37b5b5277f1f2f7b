import { filter, NEVER, noop, pipe } from 'rxjs'
import { expect, it } from 'vitest'
import type { Storage } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { account, bank, collect } from './support.ts'

it('a consumer handles a command that failed on its leader alone', () => {
  let attempts = 0
  const { servers, write, pass } = bank({
    machine: {
      ...account,
      // The leader applies first.
      apply: (sum, by, context) =>
        account.apply(sum, by === 2 && attempts++ === 0 ? -9 : by, context),
    },
  })
  servers.failures$.subscribe(noop)
  const handled: number[] = []
  for (const id of servers.ids)
    servers
      .node(id)
      .consume('mailer', ({ command }) => handled.push(command), { after: 0 })
      .subscribe()
  write([1, 2, 3])
  pass(3000)
  expect(handled).toEqual([1, 2, 3])
})

it('a consumer passes a failed command when no other server with a state runs', () => {
  const { a, crash, write, pass } = bank({ witnesses: ['c'] })
  const handled: number[] = []
  a.consume('mailer', ({ command }) => handled.push(command), { after: 0 }).subscribe()
  crash('b')
  pass(1000)
  write([1, -9, 3])
  pass(6000)
  expect(handled).toEqual([1, 3])
})

it('a requested snapshot waits for the save of the commits that a consumer still needs', () => {
  let isStalled = false
  const disk = (id: string): Storage =>
    pipe(
      filter(({ type }) => !(isStalled && id === 'a' && type === 'save')),
      memory(),
    )
  const { a, write, pass } = bank({ storage: disk })
  a.consume('mailer', () => NEVER, { after: 0 }).subscribe()
  pass()
  isStalled = true
  write([1])
  const snapshots = collect(a.snapshot())
  pass()
  expect([a.history(1).length, snapshots]).toEqual([1, []])
})
