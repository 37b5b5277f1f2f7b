import { Subject } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { noop, type Batch } from '../../../../lib/protocol/batch.ts'
import { Undecodable } from '../../../../lib/codec/errors.ts'
import { initialConfiguration } from '../../../../lib/protocol/members.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'
import { createApplication } from '../../../../node/machines/reducer/application.ts'
import { apply } from '../../../../operators/engine/effects/apply.ts'
import { msgpack } from '../../../../lib/codec.ts'
import type { Machine } from '../../../../lib/types/machine.ts'
import { commands, HandClock, marbles, stepWith } from '../../support.ts'

const one = commands(1, 1, 'x')
const two = commands(2, 1, 'y', 'z')
const three = noop(4, 2)
const steps = {
  s: stepWith({ committed: [one] }),
  t: stepWith(),
  u: stepWith({ committed: [two, three] }),
}
const counted = (batch: Batch) => ({ batch, results: [batch.count] })

describe('apply', () => {
  it('the effect `apply` turns committed commands into results', () => {
    marbles(({ hot, expectObservable, expectSubscriptions }, scheduler) => {
      const source = hot('--s---t---u---|', steps)
      const whole = '     ^-------------!'
      const result = '    --s-------u---|'
      const outcomes = {
        s: { type: 'applied', at: 2, index: 1, batches: [counted(one)] },
        u: { type: 'applied', at: 10, index: 4, batches: [counted(two), counted(three)] },
      }
      expectObservable(source.pipe(apply(counted, scheduler))).toBe(result, outcomes)
      expectSubscriptions(source.subscriptions).toBe(whole)
    })
  })

  it('every committed batch is applied once, in order', () => {
    const applied: Batch[] = []
    marbles(({ hot }) =>
      hot('s-t-u', steps)
        .pipe(
          apply((batch) => {
            applied.push(batch)
            return counted(batch)
          }),
        )
        .subscribe(),
    )
    expect(applied).toEqual([one, two, three])
  })

  it('an error outside of the reducer stops the node, so that no entry is skipped [F9]', () => {
    marbles(({ hot, expectObservable, expectSubscriptions }) => {
      const source = hot('--s---u---', steps)
      const whole = '     ^-!'
      const result = '    --#'
      const failing = (): never => {
        throw new Error('the database is gone')
      }
      const expected = new Error('the database is gone')
      expectObservable(source.pipe(apply(failing))).toBe(result, undefined, expected)
      expectSubscriptions(source.subscriptions).toBe(whole)
    })
  })

  it('a long backlog is applied in slices, so that other events get their turn', () => {
    const clock = new HandClock()
    const steps$ = new Subject<Step>()
    const heard: string[] = []
    const slow = (batch: Batch) => {
      clock.time += 4
      return counted(batch)
    }
    steps$.pipe(apply(slow, clock)).subscribe((event) => {
      if (event.type === 'applied') heard.push(`${event.index} at ${event.at}`)
    })
    const batches = [1, 2, 3, 4, 5].map((index) => commands(index, 1, 'x'))
    steps$.next(stepWith({ committed: batches.slice(0, 4) }))
    expect(heard).toEqual(['3 at 0'])
    steps$.next(stepWith({ committed: batches.slice(4) }))
    expect(heard).toEqual(['3 at 0'])
    clock.run(100)
    expect(heard).toEqual(['3 at 0', '5 at 12'])
    expect(clock.pending).toBe(0)
  })

  it('the effect `apply` errors with the steps', () => {
    marbles(({ hot, expectObservable }) => {
      expectObservable(hot('--t-#', steps).pipe(apply(counted))).toBe('----#')
    })
  })
})

describe('the application', () => {
  const machine = {
    initial: 0,
    apply: (total: number, by: number, { index }: { index: number }) => {
      if (by < 0) throw new RangeError(`${by} at ${index}`)
      return [total + by, total + by] as const
    },
    query: (total: number, factor: number) => total * factor,
  }

  it('each command has a result with its index and term, in the order of the log', () => {
    const { apply: applyBatch } = createApplication(machine, msgpack<number>())
    expect(applyBatch(commands(5, 2, 1, 10)).results).toEqual([
      { index: 5, term: 2, command: 1, ok: true, result: 1 },
      { index: 6, term: 2, command: 10, ok: true, result: 11 },
    ])
  })

  it('an error of the reducer is the result of the command, and the state stays as it was [F9]', () => {
    const { apply: applyBatch, query } = createApplication(machine, msgpack<number>())
    const { results } = applyBatch(commands(1, 1, 5, -1, 2))
    expect(results).toEqual([
      { index: 1, term: 1, command: 5, ok: true, result: 5 },
      { index: 2, term: 1, command: -1, ok: false, error: new RangeError('-1 at 2') },
      { index: 3, term: 1, command: 2, ok: true, result: 7 },
    ])
    expect(query(10)).toBe(70)
  })

  it('the commands of a batch share their `run`, and those of another batch have another', () => {
    const runs: (object | undefined)[] = []
    const seen: Machine<number, number, number> = {
      initial: 0,
      apply: (total, by, { run }) => {
        runs.push(run)
        return [total + by, total]
      },
    }
    const { apply: applyBatch } = createApplication(seen, msgpack<number>())
    for (const batch of [commands(1, 1, 1, 2), commands(3, 1, 3)]) applyBatch(batch)
    expect(runs[0]).toBeInstanceOf(Object)
    expect(runs[1]).toBe(runs[0])
    expect(runs[2]).not.toBe(runs[0])
  })

  it('a codec with `decodeWithin` decodes commands without a view', () => {
    const { encode, decode } = msgpack<number>()
    const decodeWithin = (bytes: Uint8Array, start: number, end: number): number =>
      100 + decode(bytes.subarray(start, end))
    const { apply: applyBatch } = createApplication(machine, { encode, decode, decodeWithin })
    expect(applyBatch(commands(1, 1, 1, 2)).results).toMatchObject([
      { command: 101, result: 101 },
      { command: 102, result: 203 },
    ])
  })

  it('an entry that the codec cannot decode counts as a failed command, and later ones are applied', () => {
    const codec = msgpack<number>()
    const decode = (bytes: Uint8Array): number => {
      if (bytes[0] === 9) throw new RangeError(`nothing begins with ${bytes[0]}`)
      return codec.decode(bytes)
    }
    const { apply: applyBatch, query } = createApplication(machine, { ...codec, decode })
    const { results } = applyBatch(commands(1, 1, 5, 9, 2))
    const error = new Undecodable(new RangeError('nothing begins with 9'))
    expect(results).toEqual([
      { index: 1, term: 1, command: 5, ok: true, result: 5 },
      { index: 2, term: 1, command: Uint8Array.of(9), ok: false, error },
      { index: 3, term: 1, command: 2, ok: true, result: 7 },
    ])
    expect(query(10)).toBe(70)
  })

  it('each node begins with the initial state, even if a reducer changed that in place', () => {
    const list: Machine<number[], number, number, 'all', number[]> = {
      initial: [],
      apply: (state, item) => [state, state.push(item)],
      query: (state) => [...state],
      *snapshot(state) {
        yield* state
      },
      restore: (state, item) => {
        state.push(item as number)
        return state
      },
    }
    const first = createApplication(list, msgpack<number>())
    first.apply(commands(1, 1, 7, 8))
    const second = createApplication(list, msgpack<number>())
    expect(second.query('all')).toEqual([])
    first.capture().next(
      (bytes, isLast) => {
        const mark = { index: 2, term: 1, members: initialConfiguration(['a']) }
        for (let i = 0; i < 2; i++) second.restore({ mark, offset: 0, bytes, isLast })
      },
      (error) => expect(error).toBeUndefined(),
    )
    expect(second.query('all')).toEqual([7, 8])
    expect(list.initial).toEqual([])
  })

  it('the empty first entry of a term has no result', () => {
    const { apply: applyBatch } = createApplication(machine, msgpack<number>())
    expect(applyBatch(noop(1, 1))).toEqual({ batch: noop(1, 1), results: [] })
  })

  it('a query fails if the machine has no `query`', () => {
    const { query } = createApplication({ initial: 0, apply: machine.apply }, msgpack<number>())
    expect(() => query(1)).toThrow(new TypeError('the state machine has no query function'))
  })
})
