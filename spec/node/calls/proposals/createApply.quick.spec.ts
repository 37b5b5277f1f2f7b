import {
  firstValueFrom,
  lastValueFrom,
  mergeMap,
  Subject,
  VirtualTimeScheduler,
  type Observable,
} from 'rxjs'
import { describe, expect, it } from 'vitest'
import type { NodeId } from '../../../../lib/protocol/types.ts'
import { raft$ } from '../../../../node/raft.ts'
import { cluster } from '../../../../extensions/testing/cluster.ts'
import { raft } from '../../../support/standIn.ts'
import { memory } from 'rxraft/storage/memory'

/** Words in the order in which they were applied; each result is all of them. */
const words = {
  initial: '',
  apply: (all: string, word: string) => {
    if (word === 'bad') throw new Error('a bad word')
    return [all + word, all + word] as const
  },
  query: (all: string, _: 'all') => all,
}

/** Servers in virtual time that passes by hand. `a` leads after 8 ms, and `b` after it. */
function servers(size = 3, options: { readonly witnesses?: readonly NodeId[] } = {}) {
  const clock = new VirtualTimeScheduler(undefined, 0)
  const crash$ = new Subject<NodeId>()
  const partitions$ = new Subject<readonly (readonly NodeId[])[] | undefined>()
  const all = cluster(size, { machine: words, scheduler: clock, crash$, partitions$, ...options })
  const pass = async (ms: number): Promise<void> => {
    clock.maxFrames += ms
    clock.flush()
    await new Promise((resolve) => setImmediate(resolve))
  }
  return { all, clock, crash$, partitions$, pass }
}

/** What became of a promise so far. */
function watched(promise: Promise<unknown>): { is: unknown } {
  const seen: { is: unknown } = { is: 'pending' }
  promise.then(
    (value) => (seen.is = value),
    (error: unknown) => (seen.is = error),
  )
  return seen
}

describe('node.apply', () => {
  it('node.apply waits for a leader and resolves on every server, in the order of the calls', async () => {
    const { all, pass } = servers()
    const running = all.connect()
    const results = all.ids.map((id) =>
      ['x', 'y'].map((word) => watched(all.node(id).apply(id + word))),
    )
    await pass(60)
    const texts = results.map((pair) => pair.map(({ is }) => String(is)))
    for (const [i, [x, y]] of texts.entries()) {
      expect(x).toMatch(new RegExp(`${all.ids[i]}x$`))
      expect(y).toMatch(new RegExp(`${all.ids[i]}y$`))
      expect(y!.length).toBeGreaterThan(x!.length)
    }
    running.unsubscribe()
  })

  it('node.apply applies a command once, even if the leader dies before it answers', async () => {
    const { all, crash$, pass } = servers()
    const running = all.connect()
    await pass(20)
    const results = [...'123456'].map((word) => watched(all.node('c').apply(word)))
    await pass(2)
    crash$.next('a')
    await pass(100)
    expect(results.map(({ is }) => is)).toEqual(['1', '12', '123', '1234', '12345', '123456'])
    running.unsubscribe()
  })

  it('node.apply drops a command after its timeout, and reports that it had no effect', async () => {
    const { all, partitions$, pass } = servers()
    const running = all.connect()
    partitions$.next([['a'], ['b'], ['c']])
    const late = watched(all.node('a').apply('late', { timeout: 30 }))
    const patient = watched(all.node('a').apply('patient', { timeout: Infinity }))
    await pass(40)
    expect(late.is).toMatchObject({ code: 'timeout', outcome: 'none' })
    expect(String(late.is)).toContain('no answer after 30 ms: no leader is known')
    partitions$.next(undefined)
    await pass(100)
    expect(patient.is).toBe('patient')
    running.unsubscribe()
  })

  it('the outcome is unknown if node.apply times out while the command is in a log', async () => {
    const { all, partitions$, pass } = servers()
    const running = all.connect()
    await pass(20)
    partitions$.next([['a'], ['b', 'c']])
    const result = watched(all.node('a').apply('x', { timeout: 4 }))
    await pass(6)
    expect(result.is).toMatchObject({ code: 'timeout', outcome: 'unknown' })
    running.unsubscribe()
  })

  it('node.apply rejects with the reason when its signal is aborted', async () => {
    const { all, pass } = servers()
    const running = all.connect()
    const controller = new AbortController()
    const { signal } = controller
    const waiting = watched(all.node('b').apply('x', { signal }))
    await pass(1)
    controller.abort(new Error('not wanted'))
    const late = watched(all.node('b').apply('y', { signal }))
    await pass(100)
    expect([waiting.is, late.is]).toEqual([new Error('not wanted'), new Error('not wanted')])
    const other = watched(all.node('b').apply('z'))
    await pass(20)
    expect(other.is).toBe('z')
    running.unsubscribe()
  })

  it('node.apply rejects with the error of a command', async () => {
    const { all, pass } = servers()
    const running = all.connect()
    const bad = watched(all.node('b').apply('bad'))
    const large = watched(all.node('b').apply('x'.repeat(2 ** 20 + 1)))
    const strange = watched(all.node('b').apply((() => 'x') as unknown as string))
    await pass(40)
    expect(bad.is).toMatchObject({ code: 'command-failed', cause: new Error('a bad word') })
    expect(large.is).toMatchObject({ code: 'command-too-large' })
    expect(strange.is).toMatchObject({ code: 'not-replicable' })
    running.unsubscribe()
  })

  it('node.apply rejects at a witness, which has no state', async () => {
    const { all, pass } = servers(3, { witnesses: ['c'] })
    const running = all.connect()
    const result = watched(all.node('c').apply('x'))
    await pass(40)
    expect(result.is).toMatchObject({ code: 'no-state', leader: 'a' })
    running.unsubscribe()
  })

  it('node.apply rejects if the node was never started, or is stopped', async () => {
    const node = raft({ id: 'a', machine: words, storage: memory() })
    await expect(node.apply('x')).rejects.toThrow('node a was never started: call its connect()')
    await expect(node.ready()).rejects.toMatchObject({ code: 'not-connected' })
    const never = 'node a was never started: call its connect() first'
    const asked = [node.propose('x'), node.query('all', { timeout: 1 })] as Observable<unknown>[]
    for (const call$ of asked) {
      await expect(lastValueFrom(call$)).rejects.toMatchObject({
        code: 'not-leader',
        message: never,
      })
    }
    const orders = [node.snapshot(), node.transfer(), node.change({ remove: ['a'] })]
    for (const call$ of orders as Observable<unknown>[]) {
      await expect(lastValueFrom(call$)).rejects.toMatchObject({ code: 'stopped', message: never })
    }
    node.connect().unsubscribe()
    await expect(node.apply('x')).rejects.toMatchObject({ code: 'stopped', outcome: 'none' })
    await expect(node.ready()).rejects.toMatchObject({ code: 'stopped' })
  })

  it('node.apply works if the node is started in the same turn, as with `raft$`', async () => {
    const results$ = raft$({ id: 'a', machine: words, storage: memory() }).pipe(
      mergeMap(async (node) => {
        const results = [node.apply('x')]
        await node.ready()
        return Promise.all([...results, node.apply('y')])
      }),
    )
    expect(await firstValueFrom(results$)).toEqual(['x', 'xy'])
  })

  it('node.apply rejects with an unknown outcome if the node stops while the command is in a log', async () => {
    const { all, partitions$, pass } = servers()
    const running = all.connect()
    await pass(20)
    partitions$.next([['a'], ['b', 'c']])
    const sent = watched(all.node('a').apply('x'))
    await pass(1)
    const waiting = watched(all.node('a').apply('y'))
    running.unsubscribe()
    await pass(1)
    expect(sent.is).toMatchObject({ code: 'stopped', outcome: 'unknown' })
    expect(waiting.is).toMatchObject({ code: 'stopped', outcome: 'none' })
  })
})

describe('node.ready', () => {
  it('node.ready resolves when a leader is known and the server has caught up', async () => {
    const { all, pass } = servers()
    const running = all.connect()
    const ready = watched(all.node('c').ready())
    await pass(5)
    expect(ready.is).toBe('pending')
    await pass(20)
    expect(ready.is).toBeUndefined()
    running.unsubscribe()
  })

  it('node.ready rejects with the reason of its signal', async () => {
    const { all, pass } = servers()
    const running = all.connect()
    const controller = new AbortController()
    const ready = watched(all.node('c').ready({ signal: controller.signal }))
    controller.abort('enough')
    await pass(1)
    expect(ready.is).toBe('enough')
    running.unsubscribe()
  })
})

describe('await using', () => {
  it('`await using` stops the node at the end of the block', async () => {
    const node = raft({ id: 'a', machine: words, storage: memory() })
    {
      await using running = node.connect()
      expect(await node.apply('x')).toBe('x')
      expect(running.closed).toBe(false)
    }
    await expect(node.apply('y')).rejects.toMatchObject({ code: 'stopped' })
  })
})
