import { firstValueFrom, noop, timer } from 'rxjs'
import { expect, it } from 'vitest'
import { append, Servers } from './support.ts'

it('a snapshot while the database saves a failure covers only what the node has reported', async () => {
  const servers = new Servers()
  const a = servers.add()
  a.start((machine) => ({
    apply: (entries, context) =>
      a.list === undefined
        ? machine.apply(entries, context)
        : entries.map(() => ({ ok: false, error: new Error('refused') })),
    sync: () => firstValueFrom(timer(100, servers.clock)).then(() => machine.sync?.()),
  }))
  await a.append('x')
  await servers.advance(500)
  const { appliedIndex } = await firstValueFrom(a.node.status$)
  a.node.submit(append('y'), { applied: noop, failed: noop })
  await servers.advance(50)
  expect(await servers.settle(firstValueFrom(a.node.snapshot()))).toBe(appliedIndex)
})
