import { catchError, of, Subject, take, tap, VirtualTimeScheduler, type Observable } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { memory, memoryDisk, type MemoryDisk } from '../../../adapters/storage/memory.ts'
import {
  FormerWitness,
  NoState,
  type ChangeRefused,
  NotLeader,
} from '../../../lib/protocol/errors.ts'
import type { DiskRequest } from '../../../lib/protocol/storage.ts'
import type { MembershipChange } from '../../../lib/protocol/types.ts'
import { commitsFrom } from '../../../operators/commitsFrom.ts'
import type { ChangeProgress, QueryOptions } from '../../../lib/types/node.ts'
import { journal } from './support.ts'
import { cluster } from '../../../extensions/testing/cluster.ts'

/** Starts servers with visible disks. The test moves the time. `a` has the shortest election timeout. */
function start(ids: string, witnesses: string, joining = '') {
  const scheduler = new VirtualTimeScheduler()
  const disks = new Map<string, MemoryDisk>()
  const failures: unknown[] = []
  const crash$ = new Subject<string>()
  const restart$ = new Subject<string>()
  const all = [...ids, ...joining]
  /** All bytes that each disk has ever received. */
  const given = new Map<string, string>()
  const note = (id: string) => (request: DiskRequest) => {
    const bytes =
      request.type === 'save'
        ? request.batches.map((batch) => batch.bytes)
        : request.type === 'writeChunk'
          ? [request.bytes]
          : []
    given.set(id, `${given.get(id) ?? ''}${Buffer.concat(bytes).toString('latin1')}`)
  }
  const servers = cluster({
    ids: [...ids],
    witnesses: [...witnesses],
    joining: [...joining],
    machine: journal,
    snapshotEntries: 5,
    snapshotTailBytes: 0,
    electionTimeout: [60, 120],
    heartbeat: 20,
    random: (id) => () => all.indexOf(id) / all.length,
    storage: (id) => {
      const disk = memoryDisk()
      disks.set(id, disk)
      return (request$) => request$.pipe(tap(note(id)), memory(disk))
    },
    crash$,
    restart$,
    scheduler,
  })
  servers.failures$.subscribe(({ error }) => failures.push(error))
  const running = servers.connect()
  const pass = (ms: number): void => {
    scheduler.maxFrames = scheduler.now() + ms
    scheduler.flush()
  }
  pass(400)
  const leaders = (): string => latest(servers.leaders$).join('')
  const write = (id: string, ...words: readonly string[]): void => {
    for (const word of words) {
      servers.node(id).submit(word, { applied: () => undefined, failed: () => undefined })
      pass(10)
    }
    pass(100)
  }
  const change = (
    id: string,
    plan: MembershipChange,
  ): ChangeProgress | ChangeRefused | undefined => {
    let last: ChangeProgress | ChangeRefused | undefined
    servers
      .node(id)
      .change(plan)
      .pipe(catchError((error: unknown) => of(error as ChangeRefused)))
      .subscribe((progress) => (last = progress))
    pass(2_000)
    return last
  }
  const ask = (id: string, options: QueryOptions = {}): unknown => {
    let answer: unknown
    const query$ = servers.node(id).query('all', { timeout: 500, ...options })
    query$.subscribe({
      next: (text) => (answer = text),
      error: (error: unknown) => (answer = error),
    })
    pass(600)
    return answer
  }
  return {
    servers,
    disks,
    failures,
    crash$,
    restart$,
    running,
    pass,
    leaders,
    write,
    change,
    ask,
    given: (id: string) => given.get(id) ?? '',
  }
}

function latest<T>(replayed$: Observable<T>): T {
  const values: T[] = []
  replayed$.pipe(take(1)).subscribe((value) => values.push(value))
  return values[0]!
}

describe('a cluster of two full servers and a witness', () => {
  it('continues after it has lost a follower', () => {
    const result = start('abc', 'c')
    result.write('a', 'x')
    result.crash$.next('b')
    result.write('a', 'y')
    expect(result.ask('a')).toBe('xy')
    result.restart$.next('b')
    result.pass(300)
    expect(result.ask('b', { consistency: 'stale' })).toBe('xy')
    result.running.unsubscribe()
  })

  it('continues after it has lost its leader', () => {
    const result = start('abc', 'c')
    result.write('a', 'x')
    result.crash$.next('a')
    result.pass(1_000)
    expect(result.leaders()).toBe('b')
    result.write('b', 'y')
    expect(result.ask('b')).toBe('xy')
    result.running.unsubscribe()
  })

  it('waits for the only server that has all committed entries: the other one does not win', () => {
    const result = start('abc', 'c')
    result.crash$.next('b')
    result.write('a', 'x')
    expect(result.ask('a')).toBe('x')
    result.crash$.next('a')
    result.restart$.next('b')
    result.pass(5_000)
    expect(result.leaders()).toBe('')
    result.restart$.next('a')
    result.pass(1_000)
    expect(result.leaders()).toBe('a')
    expect(result.ask('b')).toBe('x')
    result.running.unsubscribe()
  })

  it('continues without the witness, which comes back later', () => {
    const result = start('abc', 'c')
    result.crash$.next('c')
    result.write('a', ...'uvwxyz')
    result.restart$.next('c')
    result.pass(500)
    result.crash$.next('b')
    result.write('a', '!')
    expect(result.ask('a')).toBe('uvwxyz!')
    result.running.unsubscribe()
  })
})

describe('a witness', () => {
  it('stores no command, through snapshots, restarts and elections', () => {
    const result = start('abc', 'c')
    result.write('a', ...'uvw')
    result.crash$.next('c')
    result.write('a', 'secret', ...'xyz')
    result.restart$.next('c')
    result.pass(500)
    result.crash$.next('a')
    result.pass(1_000)
    result.write('b', 'public')
    for (const word of ['secret', 'public']) {
      expect([result.given('b').includes(word), result.given('c').includes(word)]).toEqual([
        true,
        false,
      ])
    }
    const { snapshot } = result.disks.get('c')!.read()
    expect(snapshot?.index).toBeGreaterThan(3)
    result.running.unsubscribe()
  })

  it('answers no query, and names the servers that do', () => {
    const result = start('abc', 'c')
    result.write('a', 'x')
    for (const consistency of ['linearizable', 'stale'] as const) {
      expect(result.ask('c', { consistency })).toEqual(new NoState('a'))
    }
    expect(() => result.servers.node('c').history(1)).toThrow(NoState)
    let end: unknown
    commitsFrom(result.servers.node('c'), 1).subscribe({ error: (error: unknown) => (end = error) })
    expect(end).toBeInstanceOf(NoState)
    result.running.unsubscribe()
  })

  it('accepts no command, and names the leader', () => {
    const result = start('abc', 'c')
    let refusal: unknown
    const proposal$ = result.servers.node('c').propose('x')
    proposal$.subscribe({ error: (error: unknown) => (refusal = error) })
    result.pass(100)
    expect(refusal).toEqual(new NotLeader('a'))
    result.running.unsubscribe()
  })

  it('joins a cluster that has compacted its log', () => {
    const result = start('ab', '', 'w')
    result.write('a', ...'uvwxyz')
    expect(result.change('a', { witnesses: ['w'] })).toMatchObject({ type: 'done' })
    expect(latest(result.servers.node('b').members$)).toMatchObject({
      voters: ['a', 'b', 'w'],
      witnesses: ['w'],
    })
    result.crash$.next('b')
    result.write('a', '!')
    expect(result.ask('a')).toBe('uvwxyz!')
    result.running.unsubscribe()
  })

  it('cannot become a full server: a former witness stops if its cluster needs it as one', () => {
    const result = start('abc', 'c')
    result.write('a', 'x')
    expect(result.change('a', { voters: ['c'] })).toMatchObject({
      code: 'change-refused',
      reason: 'witness',
      retryable: false,
      outcome: 'none',
    })
    expect(result.change('a', { remove: ['c'] })).toMatchObject({ type: 'done' })
    expect(result.failures).toEqual([])
    result.change('a', { learners: ['c'] })
    expect(result.failures).toEqual([new FormerWitness('c')])
    result.restart$.next('c')
    result.pass(500)
    expect(result.failures).toEqual([new FormerWitness('c'), new FormerWitness('c')])
    result.running.unsubscribe()
  })
})
