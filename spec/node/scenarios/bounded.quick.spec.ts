import { mergeMap } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { ConfigError, NotLeader, Stopped } from '../../../lib/protocol/errors.ts'
import type { Consistency } from '../../../lib/types/node.ts'
import { appliedBy, journal, marbles, three, write } from './support.ts'
import { raft } from '../../support/standIn.ts'
import { memory } from 'rxraft/storage/memory'

const groups = { p: [['b']], h: undefined }

describe('a query with the bound `within`', () => {
  it('an isolated server answers it until the bound is over, and not later', () => {
    marbles(({ by, hot, cold, expectObservable }, scheduler) => {
      // `b` receives the confirmation that it had all commits up to 18, when it asked.
      const toA$ = hot('  -------------x------------y-------------------')
      const confirming = '------------------(q|)'
      const confirmed = by({
        production: '     --------------------(x|)',
        noShortcut: '     ----------------------(x|)',
      })
      const cut$ = hot('  -----------------------p----------------------', groups)
      const within11 = '  -----------------------------(q|)'
      const inTime = '    -----------------------------(x|)'
      const after11 = '   ------------------------------(q|)'
      const tooLate = '   ----------------------------------#'
      const end = '       ----------------------------------------------|'
      const servers = three(scheduler, { partitions$: cut$ })
      const node = servers.node('b')
      const ask = (when: string, consistency: Consistency, timeout: number) =>
        cold(when).pipe(mergeMap(() => node.query('all', { consistency, timeout })))
      expectObservable(ask(confirming, 'linearizable', 20)).toBe(confirmed)
      expectObservable(ask(within11, { within: 11 }, 4)).toBe(inTime)
      const error = new NotLeader(undefined)
      expectObservable(ask(after11, { within: 11 }, 4)).toBe(tooLate, undefined, error)
      write(servers, 'a', toA$)
      servers.connect(hot(end))
    })
  })

  it('the server asks its leader only if the last confirmation is too old', () => {
    marbles(({ by, hot, cold, expectObservable }, scheduler) => {
      const toA$ = hot(' -------------x-----------y-------')
      const first = '    -----------------(q|)'
      const asked = by({
        production: '    -------------------(x|)',
        noShortcut: '    ---------------------(x|)',
      })
      const second = '   ---------------------------(q|)'
      const atOnce = by({
        production: '    ---------------------------(z|)',
        noShortcut: '    ---------------------------(x|)',
      })
      const third = '    ----------------------------(q|)'
      const again = by({
        production: '    ------------------------------(z|)',
        noShortcut: '    --------------------------------(z|)',
      })
      const end = '      ----------------------------------|'
      const servers = three(scheduler)
      const node = servers.node('c')
      const ask = (when: string) =>
        cold(when).pipe(mergeMap(() => node.query('all', { consistency: { within: 10 } })))
      expectObservable(ask(first)).toBe(asked)
      expectObservable(ask(second)).toBe(atOnce, { x: 'x', z: 'xy' })
      expectObservable(ask(third)).toBe(again, { z: 'xy' })
      write(servers, 'a', toA$)
      servers.connect(hot(end))
    })
  })
})

describe('a query with the bound `atLeast`', () => {
  it('a server that is behind waits for the index, and asks no other server', () => {
    marbles(({ by, hot, cold, expectObservable }, scheduler) => {
      // The indexes are 1 for the leader's empty entry, 2 for `x` and 3 for `y`, which `b` lacks at first.
      const toA$ = hot('   -------------x------y----------------')
      const cut$ = hot('   -------------------p----------h------', groups)
      const asked = '      -----------------------(q|)'
      const appliedByB = by({
        production: '      ---------------x--------------------y|',
        noShortcut: '      -----------------x-----------------y-|',
      })
      const two = '        -----------------------(x|)'
      const both = by({
        production: '      ------------------------------------(z|)',
        noShortcut: '      -----------------------------------(z|)',
      })
      const end = '        -------------------------------------|'
      const servers = three(scheduler, { partitions$: cut$ })
      const node = servers.node('b')
      const ask = (atLeast: number, timeout = 40) =>
        cold(asked).pipe(mergeMap(() => node.query('all', { consistency: { atLeast }, timeout })))
      expectObservable(appliedBy(servers, 'b')).toBe(appliedByB)
      expectObservable(ask(2)).toBe(two)
      expectObservable(ask(3)).toBe(both, { z: 'xy' })
      const tooLate = '   ----------------------------#'
      expectObservable(ask(3, 5)).toBe(tooLate, undefined, new NotLeader(undefined))
      write(servers, 'a', toA$)
      servers.connect(hot(end))
    })
  })

  it('a waiting query fails when the node stops', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const servers = three(scheduler)
      const asked$ = servers.node('b').query('all', { consistency: { atLeast: 99 } })
      expectObservable(asked$).toBe('--------------------#', undefined, new Stopped('none'))
      servers.connect(hot('          --------------------|'))
    })
  })
})

it.each([
  ['eventual'],
  [null],
  [{}],
  [{ within: -1 }],
  [{ within: NaN }],
  [{ within: '5' }],
  [{ atLeast: -1 }],
  [{ atLeast: 1.5 }],
  [{ atLeast: 1, within: 1 }],
])('an invalid consistency is refused at once: %j', (consistency) => {
  const node = raft({ id: 'a', machine: journal, storage: memory() })
  const ask = () => node.query('all', { consistency: consistency as Consistency })
  expect(ask).toThrow(ConfigError)
  expect(ask).toThrow(/^consistency is .* it should be 'linearizable', 'stale', /)
})
