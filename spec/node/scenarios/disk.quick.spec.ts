import { concatMap, map, mergeMap, of, pipe, take, timer } from 'rxjs'
import type { TestScheduler } from 'rxjs/testing'
import { describe, expect, it } from 'vitest'
import { memory } from '../../../adapters/storage/memory.ts'
import { Overloaded, Timeout } from '../../../lib/protocol/errors.ts'
import type { DiskRequest } from '../../../lib/protocol/storage.ts'
import type { NodeId } from '../../../lib/protocol/types.ts'
import { appliedBy, sets, termsOf, marbles, three, write } from './support.ts'

/** Disks of some servers that take this long for each save, from a moment on. */
const slow = (scheduler: TestScheduler, ms: number, servers: string, since = 0) => ({
  storage: (id: NodeId) =>
    pipe(
      concatMap((save: DiskRequest) => {
        const isSlow = servers.includes(id) && scheduler.now() >= since
        return timer(isSlow ? ms : 0, scheduler).pipe(map(() => save))
      }),
      memory(),
    ),
})

describe('a slow disk', () => {
  // A save takes 20 ms, and the election timeouts are 6 to 12 ms.
  const end = '         ---------------------------------------------------|'
  const words = '       -------------------x-------------------------------'
  const leads = '       n---------a----------------------------------------|'

  it('a slow disk of the leader delays no commit, because two others are a quorum [F21][bug 44]', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const appliedByA = '---------------------x-----------------------------|'
      const servers = three(scheduler, slow(scheduler, 20, 'a', 18))
      expectObservable(servers.leaders$).toBe(leads, sets)
      expectObservable(appliedBy(servers, 'a')).toBe(appliedByA)
      write(servers, 'a', hot(words))
      servers.connect(hot(end))
    })
  })

  it('a slow disk of one follower delays no commit', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const appliedByA = '---------------------x-----------------------------|'
      const appliedByC = '-------------------------x-------------------------|'
      const servers = three(scheduler, slow(scheduler, 20, 'c', 18))
      expectObservable(servers.leaders$).toBe(leads, sets)
      expectObservable(appliedBy(servers, 'a')).toBe(appliedByA)
      expectObservable(appliedBy(servers, 'c')).toBe(appliedByC)
      write(servers, 'a', hot(words))
      servers.connect(hot(end))
    })
  })

  it('slow disks of a quorum delay commits, and cause no election [F21]', () => {
    marbles(({ by, hot, expectObservable }, scheduler) => {
      const appliedByA = '-----------------------------------------x---------|'
      const appliedByC = by({
        production: '     ----------------------------------------x----------|',
        noShortcut: '     --------------------------------------------x------|',
      })
      const servers = three(scheduler, slow(scheduler, 20, 'bc', 18))
      expectObservable(servers.leaders$).toBe(leads, sets)
      expectObservable(appliedBy(servers, 'a')).toBe(appliedByA)
      expectObservable(appliedBy(servers, 'c')).toBe(appliedByC)
      write(servers, 'a', hot(words))
      servers.connect(hot(end))
    })
  })

  it('slow disks of all servers slow the cluster down, and cause no election [F21]', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const words$ = hot(' -------------------x--y----------------------------------------')
      const end = '        ---------------------------------------------------------------|'
      const appliedByA = ' -----------------------------------------x-------------------y-|'
      const leads = '      n---------a----------------------------------------------------|'
      const term = '       0-------1------------------------------------------------------|'
      const servers = three(scheduler, slow(scheduler, 20, 'abc', 18))
      expectObservable(servers.leaders$).toBe(leads, sets)
      expectObservable(appliedBy(servers, 'a')).toBe(appliedByA)
      expectObservable(termsOf(servers, 'a')).toBe(term, { 0: 0, 1: 1 })
      write(servers, 'a', words$)
      servers.connect(hot(end))
    })
  })

  it('a slow disk delays a vote until it is saved (§5.2)', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      // The pre-vote starts at 6 and succeeds at 8. The own vote is on disk at 9, that of another server at
      // 11.
      const end = '  -------------------------|'
      const leads = 'n-----------a------------|'
      const servers = three(scheduler, slow(scheduler, 1, 'abc'))
      expectObservable(servers.leaders$).toBe(leads, sets)
      servers.connect(hot(end))
    })
  })
})

describe('a disk that hangs', () => {
  const never = 1e6

  it('if the disks of a quorum hang, no client waits for ever [F21][bug 44]', () => {
    marbles(({ hot, cold, expectObservable }, scheduler) => {
      const word = '    -------------------(x|)'
      const progress = '-------------------q---------------#'
      const end = '     --------------------------------------|'
      const servers = three(scheduler, slow(scheduler, never, 'bc', 18))
      const propose = (text: string) => servers.node('a').propose(text, { timeout: 16 })
      const proposed$ = cold(word).pipe(
        mergeMap(propose),
        map(({ type }) => type[0]),
      )
      expectObservable(proposed$).toBe(progress, undefined, new Timeout(16, 'unknown'))
      servers.connect(hot(end))
    })
  })

  // The word reaches the disk of the leader at 19, and the others at 20. The limit for a hanging disk is 12
  // ms.
  const words = '      -------------------x-----------y-----------'
  const end = '        -------------------------------------------|'

  it('if the disk of the leader hangs, it transfers leadership in time, and the cluster loses no write [F21]', () => {
    marbles(({ by, hot, expectObservable }, scheduler) => {
      const leads = '  n---------a--------------------n--b--------|'
      const termOfA = '0-------1------------------------2---------|'
      const byB = by({
        production: '  ----------------------x-------------y-z----|',
        noShortcut: '  -----------------------x------------y-z----|',
      })
      const servers = three(scheduler, { ...slow(scheduler, never, 'a', 18), diskStall: 12 })
      expectObservable(servers.leaders$).toBe(leads, sets)
      expectObservable(termsOf(servers, 'a')).toBe(termOfA, { 0: 0, 1: 1, 2: 2 })
      expectObservable(appliedBy(servers, 'b')).toBe(byB)
      write(servers, 'a', hot(words))
      hot('    -----------------------------------z').subscribe((word) =>
        write(servers, 'b', of(word)),
      )
      servers.connect(hot(end))
    })
  })

  /**
   * Proposes 100 bytes every ms while disks hang. Returns how many proposals are refused, and how many wait
   * for a disk.
   */
  const flood = (hanging: string) => {
    const waiting: Record<NodeId, number> = { a: 0, b: 0, c: 0 }
    let refused = 0
    marbles(({ hot }, scheduler) => {
      const words$ = timer(20, 1).pipe(take(100))
      const maxUncommittedBytes = 1024
      const servers = three(scheduler, {
        ...slow(scheduler, never, hanging, 18),
        maxUncommittedBytes,
      })
      words$.subscribe(() =>
        servers.node('a').submit('x'.repeat(100), {
          applied: () => undefined,
          failed: (error) => error instanceof Overloaded && refused++,
        }),
      )
      for (const id of servers.ids) {
        const steps$ = servers.watch(id, (node) => node.trace$)
        steps$.subscribe((trace) => {
          if (trace.type === 'step') waiting[id] = trace.step.state.pendingSaves.length
        })
      }
      servers.connect(hot('136ms |'))
    })
    return { refused, waiting }
  }

  it('if the disks of a quorum hang, the leader accepts no more than its limit [F21][F72]', () => {
    const { refused, waiting } = flood('bc')
    expect(refused).toBeGreaterThan(80)
    expect(waiting['a']).toBe(0)
  })

  // Only uncommitted entries count towards the limit, and the others commit without the disk of the leader.
  it('if only the disk of the leader hangs, it accepts no more than its limit [F21][F72]', () => {
    const { refused, waiting } = flood('a')
    expect(refused).toBeGreaterThan(80)
    expect(waiting['a']).toBeLessThan(20)
  })
})
