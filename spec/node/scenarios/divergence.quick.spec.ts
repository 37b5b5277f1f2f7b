import { map } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { Diverged } from '../../../lib/protocol/errors.ts'
import type { Machine } from '../../../lib/types/machine.ts'
import { journal, sets, marbles, three, write } from './support.ts'

/** A state machine whose `apply` differs on one server: the last one to write `x` writes `y`. */
function careless(): Machine<string, string, string, 'all', string> {
  let times = 0
  return {
    ...journal,
    apply: (written, word) => {
      const all = written + (word === 'x' && ++times === 3 ? 'y' : word)
      return [all, all]
    },
    fingerprint: (written) => written || '-',
  }
}

/** Writes a word every few ms. Returns the errors of servers that differ, with both timings. */
function expectFailures(
  machine: () => Machine<string, string, string, 'all', string>,
  failures: string | { production: string; noShortcut: string },
  fingerprintEntries: number,
): Diverged[] {
  const errors: Diverged[] = []
  marbles(({ by, hot, expectObservable }, scheduler) => {
    const toA = '    -----------s-x-t-u-v-w-p-q-r-----------------------------------------------'
    const end = '    --------------------------------------------------------------------------|'
    const leads = '  n---------a---------------------------------------------------------------|'
    const servers = three(scheduler, { machine: machine(), fingerprintEntries })
    const stopped$ = servers.failures$.pipe(
      map(({ id, error }) => {
        errors.push(error as Diverged)
        return id
      }),
    )
    expectObservable(servers.leaders$).toBe(leads, sets)
    expectObservable(stopped$).toBe(typeof failures === 'string' ? failures : by(failures))
    write(servers, 'a', hot(toA))
    servers.connect(hot(end))
  })
  return errors
}

describe('a machine that is not deterministic', () => {
  it('reports the server that differs, and the others go on [F9]', () => {
    const stops = { production: '61ms c 12ms |', noShortcut: '55ms c 18ms |' }
    const errors = expectFailures(careless, stops, 4)
    expect(errors).toHaveLength(2)
    for (const error of errors) {
      expect(error).toBeInstanceOf(Diverged)
      expect(error).toMatchObject({ leader: 'a', code: 'diverged', index: 8 })
      expect([error.own, error.expected]).toEqual(['syt', 'sxt'].map((text) => text + 'uvwp'))
    }
  })

  it('is not detected before the servers have compared their states', () => {
    const stops = '  --------------------------------------------------------------------------|'
    expect(expectFailures(careless, stops, 1024)).toEqual([])
  })
})

it('a deterministic machine reports no server', () => {
  const stops = '    --------------------------------------------------------------------------|'
  const machine = { ...journal, fingerprint: (written: string) => written || '-' }
  expect(expectFailures(() => machine, stops, 1)).toEqual([])
})
