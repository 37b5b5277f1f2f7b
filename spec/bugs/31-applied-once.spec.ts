import { delay, Subject, take, takeUntil, timer, VirtualTimeScheduler } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { latency } from '../../adapters/transport/memory.ts'
import type { NodeId } from '../../lib/protocol/types.ts'
import type { Cluster } from '../../extensions/testing/index.ts'
import { cluster } from '../../extensions/testing/cluster.ts'

const ids = ['a', 'b', 'c']

/** Records every command with its index, to show those that are applied twice or not at all. */
const journal = {
  initial: '',
  apply: (words: string, word: string, { index }: { readonly index: number }) =>
    [`${words}${index}:${word} `, undefined] as const,
  query: (words: string, _: 'all') => words,
}

type Journal = Cluster<string, undefined, 'all', string>

/** Clients write all the time. `victim` crashes while it applies its nth command, and restarts twice. */
function crashAt(victim: NodeId, nth: number): Journal {
  const scheduler = new VirtualTimeScheduler()
  const crash$ = new Subject<NodeId>()
  const servers: Journal = cluster({
    ids,
    machine: journal,
    electionTimeout: [10, 20],
    heartbeat: 4,
    link: () => latency(1, scheduler),
    crash$,
    restart$: crash$.pipe(delay(15, scheduler)),
    scheduler,
  })
  let seen = 0
  servers
    .watch(victim, (node) => node.commits$)
    .pipe(take(2 * nth))
    .subscribe(() => {
      if (++seen % nth === 0) crash$.next(victim)
    })
  timer(20, 1, scheduler)
    .pipe(takeUntil(timer(150, scheduler)))
    .subscribe((i) => {
      for (const id of ids) servers.node(id).submit(`w${i}`, { applied: nothing, failed: nothing })
    })
  servers.connect(timer(250, scheduler))
  scheduler.flush()
  return servers
}

const nothing = (): void => undefined

/** Returns the state of a server, and the state that its log should give. */
function stateOf(servers: Journal, id: NodeId): { readonly is: string; readonly due: string } {
  let is = ''
  servers
    .node(id)
    .query('all', { consistency: 'stale' })
    .subscribe((words) => (is = words))
  const log = servers.node(id).history(1)
  return { is, due: log.map(({ index, command }) => `${index}:${command} `).join('') }
}

describe('a server that crashes while it applies commands', () => {
  it.each(ids.flatMap((id) => [1, 2, 3, 7, 20].map((nth) => [id, nth] as const)))(
    '%s crashes at its command %i, and has applied every command once and in order after its restart [bug 31]',
    (victim, nth) => {
      const servers = crashAt(victim, nth)
      const states = ids.map((id) => stateOf(servers, id))
      for (const { is, due } of states) expect(is).toBe(due)
      expect(states[0]!.is.split(' ').length).toBeGreaterThan(60)
      expect(new Set(states.map(({ is }) => is)).size).toBe(1)
    },
  )
})
