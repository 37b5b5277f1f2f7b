import { describe, it } from 'vitest'
import { appliedBy, sets, marbles, three, write } from './support.ts'

const priorities = { c: 1 }

describe('a server with a priority', () => {
  it('campaigns first, even with the longest election timeout', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      // The election timeouts are 6, 8 and 11 ms, and 6 ms more for `a` and `b`.
      const end = '  -------------------------|'
      const leads = 'n--------------c---------|'
      const servers = three(scheduler, { priorities })
      expectObservable(servers.leaders$).toBe(leads, sets)
      servers.connect(hot(end))
    })
  })

  it('is not waited for while it is down, and leads again after it has kept up for ten timeouts', () => {
    marbles(({ by, hot, expectObservable }, scheduler) => {
      const crash$ = hot('  --------------------c-----------------------------')
      const restart$ = hot('----------------------------------------c---------')
      const words = '       ---------------------------------------------x----'
      const leads = by({
        production: '       n--------------c----n--------------a 139ms nc 23ms |',
        noShortcut: '       n--------------c----n--------------a 135ms nc 27ms |',
      })
      const byB = by({
        production: '       ----------------------------------------------x 153ms |',
        noShortcut: '       --------------------------------------------------x 149ms |',
      })
      const end = '         50ms 150ms |'
      const servers = three(scheduler, { priorities, crash$, restart$ })
      expectObservable(servers.leaders$).toBe(leads, sets)
      expectObservable(appliedBy(servers, 'b')).toBe(byB)
      write(servers, 'a', hot(words))
      servers.connect(hot(end))
    })
  })
})
