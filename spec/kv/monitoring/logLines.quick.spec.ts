import type { Leader, Members, Status } from 'rxraft'
import { NEVER } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { describe, expect, it } from 'vitest'
import { formatNotice } from '../../../kv/explainError.ts'
import { logLines } from '../../../extensions/admin/monitoring/logLines.ts'
import { logLine } from '../../../extensions/admin/monitoring/logLine.ts'

const members: Members = {
  index: 0,
  voters: ['a', 'b', 'c'],
  outgoing: [],
  learners: [],
  witnesses: [],
  addresses: {},
}

const b: Leader = { id: 'b', term: 7 }

/**
 * Expects log lines of server `a`. In `leaders`, `b` is the leader and `n` means none. `b` is
 * reachable from `back` on.
 */
function expectLines(leaders: string, lines: string, back = Infinity): void {
  const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected))
  scheduler.run(({ hot, expectObservable }) => {
    const status = { id: 'a', leader: undefined, members } as Status
    const node = {
      trace$: NEVER,
      role$: NEVER,
      leader$: hot(leaders, { b, n: undefined }),
      status$: hot('s', { s: status }),
    }
    const isHeard = (id: string): boolean => id === 'b' && scheduler.now() >= back
    expectObservable(logLines(node, isHeard), '^ 89999ms !').toBe(lines, {
      b: logLine('leader-known', 'b leads in term 7'),
      n: logLine('leader-lost', 'no leader'),
      2: logLine('no-leader', 'no leader: reaches 1 of 3 voters, missing b, c'),
      1: logLine(
        'no-leader',
        'no leader: reaches 2 of 3 voters, missing c: enough to elect one, but none is elected yet',
      ),
    })
  })
}

describe('log lines of a server without a leader', () => {
  it('a server logs after 3 s why it has no leader, and repeats it less and less often', () => {
    expectLines('n', '3s 2 11999ms 2 20999ms 2 41999ms 2')
  })

  it('a server logs at once if there is another reason for having no leader', () => {
    expectLines('n', '3s 2 5999ms 1 11999ms 1 20999ms 1 41999ms 1', 8_000)
  })

  it('a server stops logging reasons once there is a leader', () => {
    expectLines('n 3999ms b 3999ms n 1s b', '3s 2 999ms b 3999ms n 1s b')
  })
})

it('notices name the flags of the command line', () => {
  const message = 'connected with d, which `peers` does not name'
  const notice = { type: 'notice', source: 'transport', code: 'peer-connected', message } as const
  expect(formatNotice(notice)).toBe('connected with d, which --member does not name')
})
