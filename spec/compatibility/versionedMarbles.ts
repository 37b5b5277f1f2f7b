// A marble test of a machine with a version, for bundles with earlier releases.
import { mergeMap, timer } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { productionCluster } from 'rxraft/testing'

const machine = {
  initial: 0,
  version: 1,
  apply: (sum: number, by: number) => [sum + by, null] as const,
}

export function drawCommits() {
  const scheduler = new TestScheduler(() => undefined)
  const commits: { index: number; frame: number }[] = []
  scheduler.run(({ hot }) => {
    const servers = productionCluster(3, { machine })
    const node = servers.node('a')
    node.commits$.subscribe(({ index }) => commits.push({ index, frame: scheduler.now() }))
    timer(30)
      .pipe(mergeMap(() => node.propose(1)))
      .subscribe()
    servers.connect(hot('100ms |'))
  })
  return commits
}
