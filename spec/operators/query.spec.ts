import {
  EMPTY,
  firstValueFrom,
  map,
  mergeMap,
  NEVER,
  Observable,
  of,
  Subject,
  throwError,
  timer,
} from 'rxjs'
import { describe, expect, it } from 'vitest'
import { NotLeader, Overloaded, Stopped, Timeout } from '../../lib/protocol/errors.ts'
import type { QueryOptions, RaftNode } from '../../lib/types/node.ts'
import { query } from '../../operators/query.ts'
import { journal, marbles, three } from '../node/scenarios/support.ts'
import { raft } from '../support/standIn.ts'
import { memory } from 'rxraft/storage/memory'

type Asked = Pick<RaftNode<never, never, string, string>, 'query' | 'drain$'>

/** A node that answers in capitals, after so many ms. */
const answering = (ms: (question: string) => number): Asked => ({
  drain$: NEVER,
  query: (question) => timer(ms(question)).pipe(map(() => question.toUpperCase())),
})

describe('query', () => {
  it('query emits the results in the order of the values, after one round trip each', () => {
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot(' -(ab)---c---|')
      const whole = '      ^-----------!'
      const result = '     ---(AB)---C-|'
      expectObservable(query(answering(() => 2))(source)).toBe(result)
      expectSubscriptions(source.subscriptions).toBe(whole)
    })
  })

  it('query keeps the order of the values when results come in another', () => {
    marbles(({ hot, expectObservable }) => {
      const source = hot(' -a-b-c------|')
      const times = { a: 6, b: 2, c: 6 } as const
      const result = '     -------(AB)C|'
      const node = answering((question) => times[question as 'a'])
      expectObservable(query(node)(source)).toBe(result)
    })
  })

  it('query completes when the source has completed and every result is out', () => {
    marbles(({ hot, expectObservable }) => {
      expectObservable(query(answering(() => 4))(hot('-a|'))).toBe('-----(A|)')
      expectObservable(query(answering(() => 4))(EMPTY)).toBe('|')
    })
  })

  it('query has at most `concurrency` values in flight', () => {
    marbles(({ hot, expectObservable }) => {
      const source = hot('(abc)----------|')
      const result = '    ---A--B--C-----|'
      expectObservable(
        query(
          answering(() => 3),
          { concurrency: 1 },
        )(source),
      ).toBe(result)
    })
  })

  it.each([
    ['NotLeader', new NotLeader(undefined)],
    ['Timeout', new Timeout(5, 'none')],
    ['Stopped', new Stopped('none')],
    ['what the machine throws', new TypeError('no')],
  ])('query errors with %s, and reads no more values', (_, error) => {
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot('-a-b-----')
      const whole = '     ^---!'
      const result = '    ------(A#)'
      const node: Asked = {
        drain$: NEVER,
        query: (question) =>
          question === 'a'
            ? timer(5).pipe(map(() => 'A'))
            : timer(1).pipe(mergeMap(() => throwError(() => error))),
      }
      expectObservable(query(node)(source)).toBe(result, undefined, error)
      expectSubscriptions(source.subscriptions).toBe(whole)
    })
  })

  it('query waits while the node is overloaded, until drain$ emits', () => {
    marbles(({ hot, expectObservable }) => {
      const source = hot('-a-b---------|')
      const drain$ = hot(' ------r------', { r: undefined })
      const result = '    -------(AB)--|'
      let isFree = false
      drain$.subscribe(() => (isFree = true))
      const node: Asked = {
        drain$,
        query: (question) =>
          isFree
            ? timer(1).pipe(map(() => question.toUpperCase()))
            : throwError(() => new Overloaded('too many')),
      }
      expectObservable(query(node)(source)).toBe(result)
    })
  })

  it('query errors with its source, and when more than `buffer` values wait', () => {
    marbles(({ hot, expectObservable }) => {
      expectObservable(query(answering(() => 9))(hot('-a-#'))).toBe('10ms (A#)')
      const bounds = { concurrency: 1, buffer: 1 }
      const flooded$ = query(
        answering(() => 9),
        bounds,
      )(hot('-a-b-c---'))
      const tooMany = new Overloaded(
        'more than 1 values wait: use an iterable, which is read only as fast as results come, or raise `buffer`',
      )
      expectObservable(flooded$).toBe('10ms A 8ms (B#)', undefined, tooMany)
    })
  })

  it('unsubscribing query cancels its queries, and the operator can be used again', () => {
    const asked: string[] = []
    const taken: string[] = []
    const node: Asked = {
      drain$: NEVER,
      query: (question) =>
        new Observable(() => {
          asked.push(question)
          return () => taken.push(question)
        }),
    }
    const input$ = new Subject<string>()
    const answers$ = query(node)(input$)
    expect(input$.observed).toBe(false)
    for (let round = 1; round <= 2; round++) {
      const running = answers$.subscribe()
      input$.next('a')
      input$.next('b')
      running.unsubscribe()
      expect(asked).toHaveLength(2 * round)
      expect(taken).toEqual(asked)
      expect(input$.observed).toBe(false)
    }
  })

  it('query passes its options to the node', () => {
    const seen: unknown[] = []
    const node: Asked = {
      drain$: NEVER,
      query: (_, options?: QueryOptions) => (seen.push(options), of('A')),
    }
    query(node, { consistency: 'stale', timeout: 7, concurrency: 3 })(['a']).subscribe()
    expect(seen).toMatchObject([{ consistency: 'stale', timeout: 7 }])
  })
})

describe('query on the servers of a cluster', () => {
  it('a query takes one round trip, and on a follower without shortcuts two', () => {
    marbles(({ by, hot, cold, expectObservable }, scheduler) => {
      const write = '   -------------(w|)'
      const toLeader = '-----------------q---|'
      const byLeader = '-------------------w-|'
      const toOther = ' -----------------------q-------|'
      const byOther = by({
        production: '   -------------------------w-----|',
        noShortcut: '   ---------------------------w---|',
      })
      const stale = '   -----------------------w-------|'
      const end = '     --------------------------------|'
      const servers = three(scheduler)
      const ask = (id: string, asked: string, options?: QueryOptions) =>
        query(servers.node(id), options)(hot(asked, { q: 'all' as const }))
      expectObservable(ask('a', toLeader)).toBe(byLeader)
      expectObservable(ask('b', toOther)).toBe(byOther)
      expectObservable(ask('b', toOther, { consistency: 'stale' })).toBe(stale)
      cold(write)
        .pipe(mergeMap((word) => servers.node('a').propose(word)))
        .subscribe()
      servers.connect(hot(end))
    })
  })

  it('a query sees acknowledged writes, even on a server that has not applied them yet', () => {
    marbles(({ by, hot, cold, expectObservable }, scheduler) => {
      const write = '   -------------(x|)'
      const progress = '-------------q-(rca|)'
      const asked = '   ---------------(q|)'
      const stale = '   ---------------(o|)'
      const fresh = by({
        production: '   -----------------(x|)',
        noShortcut: '   -------------------(x|)',
      })
      const end = '     ------------------------|'
      const servers = three(scheduler)
      const ask = (options?: QueryOptions) =>
        query(servers.node('c'), options)(hot(asked, { q: 'all' as const }))
      const written$ = cold(write).pipe(mergeMap((word) => servers.node('a').propose(word)))
      expectObservable(written$.pipe(map(({ type }) => type[0]))).toBe(progress)
      expectObservable(ask({ consistency: 'stale' })).toBe(stale, { o: '' })
      expectObservable(ask()).toBe(fresh)
      servers.connect(hot(end))
    })
  })

  it('a query waits during an election', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const crash$ = hot('------------------a-----------------')
      const asked = '     --------------------q|'
      const leads = '     n---------a-------n----------b------|'
      const answer = '    -------------------------------(o|)'
      const end = '       ------------------------------------|'
      const servers = three(scheduler, { crash$ })
      expectObservable(servers.leaders$).toBe(leads, { n: [], a: ['a'], b: ['b'] })
      expectObservable(query(servers.node('b'))(hot(asked, { q: 'all' as const }))).toBe(answer, {
        o: '',
      })
      servers.connect(hot(end))
    })
  })

  it('a query errors when no server leads for its timeout [F5]', () => {
    marbles(({ hot, expectObservable }, scheduler) => {
      const asked = '     -----q|'
      const end = '       --------------------|'
      const answer = '    ------------#'
      const servers = three(scheduler, { partitions$: [[['a'], ['b'], ['c']]] })
      const answer$ = query(servers.node('b'), { timeout: 7 })(hot(asked, { q: 'all' as const }))
      expectObservable(answer$).toBe(answer, undefined, new NotLeader(undefined))
      servers.connect(hot(end))
    })
  })

  it('a query errors with the machine, and if the machine has no `query`', async () => {
    const thrown = new TypeError('unheard of')
    const query = () => {
      throw thrown
    }
    type Case = readonly [machine: typeof journal, error: unknown]
    const cases: readonly Case[] = [
      [{ ...journal, query }, thrown],
      [
        { initial: '', apply: journal.apply },
        new TypeError('the state machine has no query function'),
      ],
    ]
    for (const [machine, error] of cases) {
      const node = raft({ id: 'a', machine, storage: memory() })
      const answer$ = node.query('all', { consistency: 'stale' })
      await expect(firstValueFrom(answer$)).rejects.toEqual(error)
    }
  })
})
