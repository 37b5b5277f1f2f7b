import { filter, lastValueFrom, VirtualTimeScheduler } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { journal } from './support.ts'
import { cluster } from '../../../extensions/testing/cluster.ts'

describe.each([
  ['withheld entries', 1_000],
  ['a snapshot and withheld entries', 1],
])('a server that forwards a command, and then becomes a witness by %s', (_, snapshotEntries) => {
  it.each(['apply', 'propose'])('reports an unknown outcome to the caller of %s', async (call) => {
    const scheduler = new VirtualTimeScheduler()
    const pass = (ms: number): void => {
      scheduler.maxFrames = scheduler.now() + ms
      scheduler.flush()
    }
    let getsLog = false
    const servers = cluster({
      ids: ['a'],
      joining: ['w'],
      machine: journal,
      forward: true,
      snapshotEntries,
      snapshotTailBytes: 0,
      link: () =>
        filter(({ message: { type } }) => getsLog || (type !== 'append' && type !== 'install')),
      scheduler,
    })
    const running = servers.connect()
    const applied: string[] = []
    servers.node('a').commits$.subscribe(({ command }) => applied.push(command))
    pass(400)
    servers
      .node('a')
      .change({ witnesses: ['w'] })
      .subscribe()
    pass(100)

    const witness = servers.node('w')
    const result = call === 'apply' ? witness.apply('once') : lastValueFrom(witness.propose('once'))
    pass(100)
    getsLog = true
    pass(2_000)

    await expect(result).rejects.toMatchObject({ code: 'overtaken', outcome: 'unknown' })
    expect(applied).toEqual(['once'])
    running.unsubscribe()
  })
})
