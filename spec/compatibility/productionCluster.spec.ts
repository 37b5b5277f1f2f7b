import { pathToFileURL } from 'node:url'
import { mergeMap, timer } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import * as today from 'rxraft/testing'
import { expect, it } from 'vitest'
import { released } from '../../tools/rig/released.ts'

const machine = {
  initial: 0,
  version: 1,
  apply: (sum: number, by: number) => [sum + by, null] as const,
}

function commitsWith({ productionCluster }: typeof today) {
  const scheduler = new TestScheduler(() => undefined)
  const commits: { index: number; frame: number }[] = []
  scheduler.run(({ hot }) => {
    const servers = productionCluster(3, { machine, scheduler })
    const node = servers.node('a')
    node.commits$.subscribe(({ index }) => commits.push({ index, frame: scheduler.now() }))
    timer(30)
      .pipe(mergeMap(() => node.propose(1)))
      .subscribe()
    servers.connect(hot('100ms |'))
  })
  return commits
}

it('a machine with a version has the indexes and the columns of 0.6 in `productionCluster`', async () => {
  const { href } = pathToFileURL(await released('extensions/testing/index.ts', '0.6'))
  const old = commitsWith((await import(href)) as typeof today)
  expect(old).toHaveLength(1)
  expect(commitsWith(today)).toEqual(old)
})
