// Runs the specs of a node's streams again, with a handle in place of each node.
import type { SchedulerLike } from 'rxjs'
import { beforeEach, describe } from 'vitest'
import { useStandIn } from '../../support/standIn.ts'
import { releaseUnless } from '../../support/releaseTier.ts'
import { handleOf } from './inProcess.ts'

const SPECS = [
  'contracts/streams',
  'streams/asyncContext',
  'streams/backlog',
  'streams/consume.faults',
  'streams/consume.handlers',
  'streams/consume.history',
  'streams/consume.pipe',
  'streams/consume.quick',
  'streams/consume.stop',
  'streams/contexts.quick',
  'streams/follow',
  'streams/follow.stop',
  'streams/lastValue',
]

/** These tests count on sharing the node's thread. */
const ONLY_NODES = [
  // They expect an effect within the same call or step.
  'is not called from within itself',
  'has to say where it begins',
  'is silent while its server differs',
  // Their handlers use up the node's clock, or the handle's own clock would have to be virtual.
  'leaves the event loop to others',
  'share its last read',
  'a handler that has awaited the stop',
  // They start a program, or read the sources.
  'law 3',
  'law 7',
  'law 12',
  // They see the node's own context and codec.
  "never run in a caller's context",
  'decodes no more than a page ahead',
]

beforeEach(({ task, skip }) => {
  if (ONLY_NODES.some((title) => task.name.includes(title))) skip()
  const due: (() => void)[] = []
  let isBusy = false
  const catchUp = (): void => {
    if (isBusy) return
    isBusy = true
    while (due.length > 0) due.shift()!()
    isBusy = false
  }
  return useStandIn({
    catchUp,
    wrap(node, options: { scheduler?: SchedulerLike; heartbeat?: number }) {
      const later = (work: () => void): void => {
        due.push(work)
        if (options.scheduler) options.scheduler.schedule(catchUp)
        else setImmediate(catchUp)
      }
      const handle = handleOf(node, options, later).node
      catchUp()
      // The thread's module has these.
      const { select, state$, trace$ } = node
      const connect = () => {
        const running = node.connect()
        running.add(catchUp)
        return running
      }
      return { ...handle, select, state$, trace$, connect }
    },
  })
})

for (const name of SPECS) {
  describe(
    `${name}, on a handle`,
    releaseUnless(!/backlog|pipe|lastValue/.test(name)),
    async () => {
      // The query gives a new module, even if this process has run that spec.
      await import(/* @vite-ignore */ `../../node/${name}.spec.ts?handle`)
    },
  )
}
