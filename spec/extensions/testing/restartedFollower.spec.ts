import { Subject, VirtualTimeScheduler } from 'rxjs'
import { expect, it } from 'vitest'
import { cluster } from '../../../extensions/testing/cluster.ts'

it('a restarted follower forwards commands, even if its random numbers repeat', () => {
  const scheduler = new VirtualTimeScheduler()
  const pass = (ms: number): void => {
    scheduler.maxFrames = scheduler.now() + ms
    scheduler.flush()
  }
  const [crash$, restart$] = [new Subject<string>(), new Subject<string>()]
  const servers = cluster(3, { scheduler, crash$, restart$, forward: true })
  const running = servers.connect()
  const applied: unknown[] = []
  servers.node('a').commits$.subscribe(({ command }) => applied.push(command))
  for (const command of ['before', 'after']) {
    pass(50)
    servers.node('c').submit(command, { applied: () => undefined, failed: () => undefined })
    pass(50)
    crash$.next('c')
    restart$.next('c')
  }
  running.unsubscribe()
  expect(applied).toEqual(['before', 'after'])
})
