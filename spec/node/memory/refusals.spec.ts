// @module-tag long
import vm from 'node:vm'
import { BehaviorSubject, filter, firstValueFrom, lastValueFrom, of, take } from 'rxjs'
import { combine, defineMachine, defineUpgrade, NoSpace, raft } from 'rxraft'
import type { RaftNode, Status } from 'rxraft'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { coordinate, coordination } from 'rxraft/coordination'
import { SHARES_HOST } from 'rxraft/internal'
import { propose } from 'rxraft/operators'
import { memory } from 'rxraft/storage/memory'
import { network, type NetworkOptions } from 'rxraft/transport/memory'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { freePort } from '../../../tools/rig/ports.ts'
import { libraryOf } from '../../../tools/rig/released.ts'
import { pretendHeap } from '../../support/pretendedHeap.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'

type Node = RaftNode<unknown, unknown, unknown, unknown>

const counter = defineMachine({
  initial: 0,
  commands: {
    put: { grows: true, apply: (count) => [count + 1, count + 1] },
    remove: (count) => [count - 1, count - 1],
  },
  queries: { count: (count) => count },
})
const PUT = { type: 'put' }
const REMOVE = { type: 'remove' }

const refusalOf = (id: string) => ({
  code: 'no-space',
  outcome: 'none',
  retryable: false,
  message: expect.stringMatching(`^${id} is full.*: delete data`) as string,
})

describe('while the application of a voter reports that it is full', () => {
  async function cluster(machine: object = counter, more = {}, links: NetworkOptions = {}) {
    const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>(links)
    onTestFinished(servers.stop)
    const full$ = new BehaviorSubject(false)
    for (const [i, id] of [...'abc'].entries()) {
      const own = { random: () => 0.4 * i, forward: true, ...(id === 'c' && { full$ }) }
      servers.restart(id, { members: [...'abc'], machine, ...own, ...more } as never)
    }
    await servers.advance(3000, 50)
    const report = async (isFull: boolean) => (full$.next(isFull), servers.advance(10))
    const apply = (id: string, command: unknown) => servers.settle(servers.node(id).apply(command))
    return { servers, report, apply }
  }

  const WAYS: Record<string, (node: Node, command: unknown) => Promise<unknown>> = {
    apply: (node, command) => node.apply(command),
    propose: (node, command) => lastValueFrom(node.propose(command)),
    'the operator': (node, command) => lastValueFrom(of(command).pipe(propose(node))),
    submit: (node, command) =>
      new Promise((applied, failed) => node.submit(command, { applied, failed })),
  }

  it.each(Object.entries(WAYS))('%s refuses only what grows, on each server', async (_, send) => {
    const { servers, report, apply } = await cluster()
    await report(true)
    for (const id of 'abc') {
      await expect(servers.settle(send(servers.node(id), PUT))).rejects.toMatchObject(
        refusalOf('c'),
      )
      await servers.settle(send(servers.node(id), REMOVE))
    }
    await report(false)
    expect(await apply('b', PUT)).toBe(-2)
  })

  const upgraded = defineUpgrade(counter, {
    version: 1,
    upgrade: (count) => count,
    commands: { put: (count) => [count + 1, 0], remove: (count) => [count - 1, 0] },
    queries: { count: (count) => count },
  })

  it.each([
    ['a part', combine({ counter }), ['counter', PUT]],
    ['the main part', combine({ counter, ...coordination }, { main: 'counter' }), PUT],
    ['a part of a part', combine({ inner: combine({ counter }) }), ['inner', ['counter', PUT]]],
    ['an upgraded machine', upgraded, PUT],
  ])('`grows` holds in %s', async (_, machine, command) => {
    const { report, apply } = await cluster(machine)
    await report(true)
    await expect(apply('a', command)).rejects.toMatchObject(refusalOf('c'))
  })

  it('jobs are added, as in 0.7', async () => {
    const { servers, report } = await cluster(combine({ counter, ...coordination }))
    await report(true)
    const mails = coordinate(servers.node('b') as never).queue('mails')
    expect(await servers.settle(mails.add('hello'))).toBe(1)
  })

  it('a follower that cannot reach it hears it from the leader, and names it in its status', async () => {
    const link: NetworkOptions['link'] = (from, to) => filter(() => from === 'a' || to === 'a')
    const { servers, report, apply } = await cluster(counter, {}, { link })
    await report(true)
    await servers.advance(10_000, 500)
    await expect(apply('b', PUT)).rejects.toMatchObject(refusalOf('c'))
    const { full }: Status = await firstValueFrom(servers.node('b').status$)
    expect(full).toEqual(['c'])
  })

  it('the refusals outlast an election, and end seconds after its crash', async () => {
    const { servers, report, apply } = await cluster()
    await report(true)
    await servers.settle(lastValueFrom(servers.node('a').transfer('b')))
    await expect(apply('b', PUT)).rejects.toMatchObject(refusalOf('c'))
    servers.crash('c')
    await servers.advance(3100, 100)
    expect(await apply('b', PUT)).toBe(1)
    expect((await firstValueFrom(servers.node('a').status$)).full).toEqual([])
  })

  it('a witness makes nobody refuse', async () => {
    const { report, apply } = await cluster(counter, { witnesses: ['c'] })
    await report(true)
    expect(await apply('a', PUT)).toBe(1)
  })
})

it('a server that starts with `full$` refuses its first command', async () => {
  const node = raft({ id: 'a', machine: counter, full$: of(true), log: false, storage: memory() })
  const running = node.connect()
  onTestFinished(() => running.unsubscribe())
  await node.ready()
  await expect(node.apply({ type: 'put' })).rejects.toMatchObject(refusalOf('a'))
})

it('the servers of `sameHost` share their container', async () => {
  pretendHeap(() => 1)
  const container = vi.spyOn(process, 'constrainedMemory').mockReturnValue(300 * 2 ** 20)
  onTestFinished(() => container.mockRestore())
  const options = {
    id: 'a',
    members: [...'abc'],
    transport: network().join('a'),
    log: false as const,
  }
  const node = raft({ ...options, storage: memory(), machine: counter, ...{ [SHARES_HOST]: true } })
  const running = node.connect()
  onTestFinished(() => running.unsubscribe())
  await expect
    .poll(() => node.tools.memory())
    .toMatchObject({ size: 100 * 2 ** 20, kind: 'container' })
})

describe('a server whose heap fills', () => {
  /** Each applied `put` takes `each` MiB. */
  async function server(each = 0, more: { proposeTimeout?: number } = {}) {
    const heap = { own: 30, puts: 0 }
    pretendHeap(() => heap.own + each * heap.puts)
    const machine = combine({ counter, ...coordination }, { main: 'counter' })
    const node = raft({
      id: 'a',
      machine,
      heartbeat: 5,
      electionTimeout: [10, 20],
      log: false,
      storage: memory(),
      ...more,
    })
    node.select((state) => state.counter!).subscribe((count) => (heap.puts = count))
    const running = node.connect()
    onTestFinished(() => running.unsubscribe())
    await node.ready()
    const fill = () =>
      eventually(async () => {
        heap.own = Math.max(75, heap.own + 1)
        await node.apply({ type: 'remove', forTheLog: 'x'.repeat(500_000) } as { type: 'remove' })
        return node.tools.memory()!.isFull
      })
    return { node, heap, fill }
  }

  it('refuses what adds to coordination, and nothing else', async () => {
    const { node, heap, fill } = await server()
    const coordinator = coordinate(node)
    const mails = coordinator.queue<string>('mails')
    const flag = coordinator.shared('flag', '')
    const HOURLY = { every: 3_600_000 }
    await mails.addAll([{ value: 'a' }, { value: 'b' }])
    await Promise.all([mails.setSchedule('old', HOURLY, 'x'), flag.set('long')])
    await fill()
    const refused = {
      add: () => mails.add('c'),
      addAll: () => mails.addAll([{ value: 'c' }]),
      'a new schedule': () => mails.setSchedule('new', HOURLY, 'x'),
      runSchedule: () => mails.runSchedule('old'),
      'a new value': () => coordinator.shared('new', '').set('x'),
      'a longer value': () => flag.set('longer'),
    }
    for (const [name, call] of Object.entries(refused))
      await expect(call(), name).rejects.toMatchObject(refusalOf('a'))
    await mails.setSchedule('old', HOURLY, 'x')
    await flag.set('less')
    await firstValueFrom(coordinator.schedule('new', '* * * * * *').run(() => {}))
    await lastValueFrom(mails.work(() => 'sent').pipe(take(2)))
    expect(await mails.deleteSchedule('old')).toBe(true)
    heap.own = 50
    await eventually(() => mails.add('c').catch(() => undefined))
  })

  it('tells a client with the class and the remedy, also one of 0.9', async () => {
    const { node, fill } = await server()
    const listen = `127.0.0.1:${await freePort()}`
    const serving = serveClients(node, { allow: ALLOW_ALL, listen, cluster: 'shop' }).subscribe()
    onTestFinished(() => serving.unsubscribe())
    await fill()
    const old = await libraryOf()
    const [own, ofOld] = await Promise.all(
      [connect, old.connect].map(async (connectTo) => {
        const client = connectTo({ servers: [listen], cluster: 'shop' })
        onTestFinished(() => client.close())
        const [put, remove] = await Promise.allSettled([client.apply(PUT), client.apply(REMOVE)])
        expect(remove.status).toBe('fulfilled')
        return (put as PromiseRejectedResult).reason as unknown
      }),
    )
    expect(own).toBeInstanceOf(NoSpace)
    expect(own).toMatchObject(refusalOf('a'))
    expect(ofOld).toMatchObject(refusalOf('a'))
  })

  it('lets no burst into the log that its heap could not apply, and keeps the order', async () => {
    const { node, heap } = await server(0.02)
    const put = { type: 'put', text: 'x'.repeat(10_000) } as const
    heap.own = 55
    await eventually(() => node.tools.memory()!.used > 45 * 2 ** 20)
    const results = await Promise.allSettled(Array.from({ length: 2000 }, () => node.apply(put)))
    const applied = results.flatMap((it) => (it.status === 'fulfilled' ? [it.value] : []))
    expect(applied).toEqual(applied.map((_, i) => i + 1))
    expect(55 + 0.02 * applied.length).toBeGreaterThan(75)
    expect(55 + 0.02 * applied.length).toBeLessThan(79)
    expect(results.at(-1)).toMatchObject({ reason: refusalOf('a') })
  })

  it('lets no burst of small commands into the log whose handlers make much data', async () => {
    // No count of the state finds this data, so the commands wait until it cannot be a peak.
    const { node, heap } = await server(0.5, { proposeTimeout: 60_000 })
    const puts = Array.from({ length: 1000 }, () => node.apply({ type: 'put' }))
    expect((await Promise.allSettled(puts)).at(-1)).toMatchObject({ reason: refusalOf('a') })
    expect(heap.own + 0.5 * heap.puts).toBeLessThan(80)
  })

  it.each([
    ['one at a time', 1],
    ['all at once', 300],
  ])('lets no burst of costly commands in after cheap ones that came %s', async (_, callers) => {
    const { node, heap } = await server(0, { proposeTimeout: 60_000 })
    const puts = (length: number) =>
      Promise.allSettled(Array.from({ length }, () => node.apply({ type: 'put' })))
    for (let done = 0; done < 300; done += callers) await puts(callers)
    node.select((state) => state.counter!).subscribe((count) => (heap.own = 30 + count - 300))
    expect((await puts(200)).at(-1)).toMatchObject({ reason: refusalOf('a') })
    expect(heap.own).toBeLessThan(85)
  })

  it('lets cheap commands share a collection of garbage just below the limit', async () => {
    const { node, heap } = await server(0, { proposeTimeout: 60_000 })
    heap.own = 74.9995
    await eventually(() => node.tools.memory()!.used > 65 * 2 ** 20)
    await Promise.all(Array.from({ length: 200 }, () => node.apply({ type: 'put' })))
    const kinds = vi.mocked(vm.measureMemory).mock.calls.map(([it]) => it?.execution)
    expect(kinds.filter((it) => it === 'eager').length).toBeLessThan(5)
  })

  it('refuses one command that would not fit, while smaller ones pass', async () => {
    const { node, heap } = await server()
    heap.own = 74.5
    await eventually(() => node.tools.memory()!.used > 65 * 2 ** 20)
    const large = { type: 'put', rows: Array.from({ length: 600_000 }, () => ({})) } as const
    await expect(node.apply(large)).rejects.toThrow(/no room in its heap for a command/)
    expect(await node.apply({ type: 'put' })).toBe(1)
  })

  it('ends the commands that wait for a measurement when it stops', async () => {
    const { node } = await server()
    const put = { type: 'put', text: 'x'.repeat(500_000) } as const
    const calls = Promise.allSettled(Array.from({ length: 60 }, () => node.apply(put)))
    node.connect().unsubscribe()
    expect((await calls).at(-1)).toMatchObject({ reason: { code: 'stopped', outcome: 'none' } })
  })
})
