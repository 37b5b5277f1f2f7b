import { filter, mergeMap, pipe } from 'rxjs'
import { describe, it } from 'vitest'
import { latency, type LinkOperator } from '../../../adapters/transport/memory.ts'
import { NotLeader } from '../../../lib/protocol/errors.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import { appliedBy, sets, marbles, three, write } from './support.ts'
import { withoutCommitNews } from '../../support/withoutCommitNews.ts'

describe('a query in progress when its server is cut off', () => {
  const groups = { p: [['a']], q: [['b']], h: undefined }

  it('a leader that is cut off returns no stale result [bug 21][F8]', () => {
    marbles(({ hot, cold, expectObservable }, scheduler) => {
      const toA$ = hot('    -------------x----------------------------------')
      const cut$ = hot('    -----------------p-------------------h----------', groups)
      const asked = '       ------------------(q|)'
      const toB$ = hot('    -------------------------------y----------------')
      const end = '         ------------------------------------------------|'
      const leads = '       n---------a----------------nb-------------------|'
      const answer = '      ------------------------------------------(z|)'
      const tooLate = '     ----------------------------------#'
      const servers = three(scheduler, { partitions$: cut$ })
      const node = servers.node('a')
      const asking = (timeout: number) =>
        cold(asked).pipe(mergeMap(() => node.query('all', { timeout })))
      expectObservable(servers.leaders$).toBe(leads, sets)
      expectObservable(asking(40)).toBe(answer, { z: 'xy' })
      expectObservable(asking(16)).toBe(tooLate, undefined, new NotLeader(undefined))
      write(servers, 'a', toA$)
      write(servers, 'b', toB$)
      servers.connect(hot(end))
    })
  })

  it('a follower that is cut off returns no stale result', () => {
    marbles(({ hot, cold, expectObservable }, scheduler) => {
      const cut$ = hot('    ------------------q------------------h----------', groups)
      const asked = '       -----------------(q|)'
      const toA$ = hot('    -------------x-----------------y----------------')
      const end = '         ------------------------------------------------|'
      const answer = '      ------------------------------------------(z|)'
      const servers = three(scheduler, { partitions$: cut$ })
      const node = servers.node('b')
      const answer$ = cold(asked).pipe(mergeMap(() => node.query('all', { timeout: 40 })))
      expectObservable(answer$).toBe(answer, { z: 'xy' })
      write(servers, 'a', toA$)
      servers.connect(hot(end))
    })
  })

  it('late replies to earlier heartbeats do not confirm a query [bug 21]', () => {
    marbles(({ by, hot, cold, expectObservable }, scheduler) => {
      // `a` is cut off from 20 to 45. Replies that were sent to it after 17 arrive 22 ms late. They confirm
      // the early query, which came before `y`, and must not confirm the late one.
      const link = (from: NodeId, to: NodeId): LinkOperator =>
        from !== 'a' && to !== 'a'
          ? latency(1)
          : pipe(
              filter(() => scheduler.now() < 20 || scheduler.now() >= 45),
              latency(() => (to === 'a' && scheduler.now() >= 17 && scheduler.now() < 20 ? 22 : 1)),
            )
      const toA$ = hot('  -------------x--------------------------------------')
      const early = '     ------------------(q|)'
      const toB$ = hot('  ---------------------------------y------------------')
      const appliedByB = by({
        production: '     ---------------x-------------------y----------------|',
        noShortcut: '     -----------------x-----------------y----------------|',
      })
      const late = '      -------------------------------------(q|)'
      const byEarly = '   -----------------------------------------(x|)'
      const byLate = '    ---------------------------------------------------(z|)'
      const leads = '     n---------a--------------------z---------------b----|'
      const end = '       ----------------------------------------------------|'
      const servers = three(scheduler, { link, checkQuorum: false })
      const node = servers.node('a')
      const ask = (when: string) =>
        cold(when).pipe(mergeMap(() => node.query('all', { timeout: 40 })))
      expectObservable(servers.leaders$).toBe(leads, { ...sets, z: ['a', 'b'] })
      expectObservable(appliedBy(servers, 'b')).toBe(appliedByB)
      expectObservable(ask(early)).toBe(byEarly)
      expectObservable(ask(late)).toBe(byLate, { z: 'xy' })
      write(servers, 'a', toA$)
      write(servers, 'b', toB$)
      servers.connect(hot(end))
    })
  })
})

describe('a query to a new leader', () => {
  it('a new leader answers after the first commit of its term, which tells it what was committed before [bug 22][F50]', () => {
    marbles(({ hot, cold, expectObservable }, scheduler) => {
      // `x` is acknowledged at 15, and no other server knows of the commit.
      const toA$ = hot('    -------------x---------------------')
      const crash$ = hot('  ----------------a------------------')
      const end = '         -----------------------------------|'
      const leads = '       n---------a-----n-----------b------|'
      const asked = '       ----------------------------(q|)'
      const stale = '       ----------------------------(o|)'
      const fresh = '       ------------------------------(x|)'
      const servers = three(scheduler, { crash$, link: withoutCommitNews(scheduler) })
      const node = servers.node('b')
      expectObservable(servers.leaders$).toBe(leads, sets)
      const ask = (consistency: 'stale' | 'linearizable') =>
        cold(asked).pipe(mergeMap(() => node.query('all', { consistency })))
      expectObservable(ask('stale')).toBe(stale, { o: '' })
      expectObservable(ask('linearizable')).toBe(fresh)
      write(servers, 'a', toA$)
      servers.connect(hot(end))
    })
  })
})
