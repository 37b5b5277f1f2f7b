import { request, type IncomingMessage } from 'node:http'
import { memory, memoryDisk } from 'rxraft/storage/memory'
import type { Trace } from 'rxraft'
import { Subject } from 'rxjs'
import { afterEach, describe, expect, it } from 'vitest'
import { ChangeBuffer } from '../../../kv/changes/changeBuffer.ts'
import { cluster } from '../cluster.ts'
import { aText, type Running, start, stopAll } from '../support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { history as log, traced } from '../traced.ts'

afterEach(stopAll)

interface Event {
  readonly id: number
  readonly type: string
  readonly key: string
  readonly version: number
  readonly value?: string
}

interface Watcher {
  readonly response: IncomingMessage
  readonly events: Event[]
  /** Last id, of an event or of a keep-alive. */
  id: () => number
  comments: () => number
  isOver: () => boolean
  /** Data of the final event `error`. */
  error: () => object | undefined
  readonly leave: () => void
}

function watch({ url }: Running, query: string, headers = {}): Promise<Watcher> {
  return new Promise((resolve, reject) => {
    const outgoing = request(`${url}/watch?${query}`, { headers, agent: false }, (response) => {
      let rest = ''
      let id = -1
      let comments = 0
      let isOver = false
      let error: object | undefined
      const events: Event[] = []
      response.setEncoding('utf8').on('data', (chunk: string) => {
        const blocks = (rest + chunk).split('\n\n')
        rest = blocks.pop()!
        for (const block of blocks) {
          if (block.startsWith('event: error\n')) {
            error = JSON.parse(block.slice(block.indexOf('{'))) as object
            continue
          }
          id = Number(/^id: (\d+)$/m.exec(block)![1])
          if (block.startsWith(':')) comments++
          const data = /^data: (.*)$/m.exec(block)?.[1]
          if (data !== undefined) events.push({ id, ...(JSON.parse(data) as Omit<Event, 'id'>) })
        }
      })
      response.on('close', () => (isOver = true)).on('error', () => undefined)
      const leave = () => outgoing.destroy()
      const watcher: Watcher = {
        response,
        events,
        id: () => id,
        comments: () => comments,
        isOver: () => isOver,
        error: () => error,
        leave,
      }
      resolve(watcher)
    })
    outgoing.on('error', reject).end()
  })
}

async function started(options: Parameters<typeof start>[0] = {}): Promise<Running> {
  const running = await start(options)
  await eventually(async () => (await running.ask('/readyz')).status === 200 || undefined)
  return running
}

const indexOf = ({ json }: { json: Readonly<Record<string, unknown>> }) => json.index as number

const count = (watcher: Watcher, n: number) =>
  eventually(() => (watcher.events.length >= n ? watcher.events : undefined))

describe('a watch', () => {
  it('a watch emits each successful write once, in order, with its index', async () => {
    const running = await started()
    const watcher = await watch(running, '')
    const first = indexOf(await running.put('x', '1'))
    expect((await running.put('x', '2', { 'if-none-match': '*' })).status).toBe(412)
    const body = new Uint8Array([0xff])
    await running.ask('/kv/__proto__', { method: 'PUT', body })
    await running.ask('/kv/none', { method: 'DELETE' })
    await running.ask('/kv/x', { method: 'DELETE' })
    expect(await count(watcher, 3)).toEqual([
      { id: first, type: 'put', key: 'x', version: first, value: '1', encoding: 'utf8' },
      {
        id: first + 2,
        type: 'put',
        key: '__proto__',
        version: first + 2,
        value: '/w==',
        encoding: 'base64',
      },
      { id: first + 4, type: 'delete', key: 'x', version: first + 4 },
    ])
    expect(watcher.response.headers['content-type']).toBe('text/event-stream')
  })

  it('a watch tells the time to live that a write gave its key', async () => {
    const running = await started()
    const watcher = await watch(running, '')
    await running.put('x?ttl=30', '1')
    expect((await count(watcher, 1))[0]).toMatchObject({ type: 'put', key: 'x', ttl: 30 })
  })

  it('a watch starts after the present, and says where it would resume', async () => {
    const running = await started()
    const before = indexOf(await running.put('x', '1'))
    const watcher = await watch(running, '')
    expect(await eventually(() => (watcher.id() >= 0 ? watcher.id() : undefined))).toBe(before)
    await running.put('x', '2')
    expect((await count(watcher, 1)).map(({ id }) => id)).toEqual([before + 1])
  })

  it('a watch emits only changes of keys with its prefix', async () => {
    const running = await started()
    const watcher = await watch(running, 'prefix=a%2F')
    for (const key of ['a', 'a/1', 'b', 'a/2']) await running.put(encodeURIComponent(key), key)
    expect((await count(watcher, 2)).map(({ key }) => key)).toEqual(['a/1', 'a/2'])
  })

  it('a watch ends when the node stops, and says how far it has come', async () => {
    const running = await started()
    const watcher = await watch(running, 'prefix=nothing')
    const index = indexOf(await running.put('x', '1'))
    running.node.connect().unsubscribe()
    await eventually(() => watcher.isOver() || undefined)
    expect(watcher.id()).toBe(index)
  })

  it('a watch ends when the server has had no leader for some time, and can resume elsewhere', async () => {
    const servers = await cluster('abc', '', { service: { leaderTimeout: 50 } })
    const index = indexOf(await (await servers.leader()).put('x', '1'))
    const follower = await servers.follower()
    const watcher = await watch(follower, `from=${index}`)
    await count(watcher, 1)
    for (const id of 'abc') if (servers.server(id) !== follower) servers.server(id).stop()
    await eventually(() => watcher.isOver() || undefined)
    expect(watcher.error()).toEqual({ error: 'no-leader', message: aText })
    expect(watcher.id()).toBe(index)
    expect(await follower.ask('/watch')).toMatchObject({ status: 503 })
  })

  it.each([
    ['from=0', {}],
    ['from=x', {}],
    ['from=-1', {}],
    ['', { 'last-event-id': 'x' }],
    ['prefix=%', {}],
  ])('a watch refuses %s with %j', async (query, headers) => {
    const { ask } = await started()
    expect(await ask(`/watch?${query}`, { headers })).toMatchObject({
      status: 400,
      json: { error: aText, message: aText },
    })
  })
})

describe('a watch that is resumed', () => {
  it('a resumed watch continues after its last event, without a gap or a repetition [F52]', async () => {
    const running = await started()
    const seen: number[] = []
    const all: number[] = []
    let last = 0
    for (let round = 0; round < 5; round++) {
      const headers = { 'last-event-id': String(last) }
      const watcher = await watch(running, 'from=1', headers)
      const writes = Array.from({ length: 20 }, (_, i) => running.put(`${i}`, `${round}`))
      const half = await count(watcher, 10)
      watcher.leave()
      for (const { id } of half) seen.push(id)
      last = seen.at(-1)!
      all.push(...(await Promise.all(writes)).map(indexOf))
    }
    const rest = await watch(running, '', { 'last-event-id': String(last) })
    await count(rest, all.length - seen.length)
    expect([...seen, ...rest.events.map(({ id }) => id)]).toEqual(all.sort((a, b) => a - b))
  })

  it('a watch from a future index starts there', async () => {
    const running = await started()
    const index = indexOf(await running.put('x', '0'))
    const watcher = await watch(running, `from=${index + 3}`)
    for (const value of ['1', '2', '3']) await running.put('x', value)
    expect((await count(watcher, 1)).map(({ id }) => id)).toEqual([index + 3])
  })

  it('a watch can start at the first commit again after a restart [F52]', async () => {
    const disk = memoryDisk()
    const before = await started({ storage: memory(disk) })
    const indexes = []
    for (const value of ['1', '2', '3']) indexes.push(indexOf(await before.put('x', value)))
    before.stop()
    const after = await started({ storage: memory(disk) })
    const all = await count(await watch(after, 'from=1'), 3)
    expect(all.map(({ id }) => id)).toEqual(indexes)
    const headers = { 'last-event-id': String(indexes[1]) }
    const rest = await count(await watch(after, '', headers), 1)
    expect(rest.map(({ id }) => id)).toEqual([indexes[2]])
  })

  it('a watch that resumes too late gets 410 and the first index that is kept [F52]', async () => {
    const running = await started({ limits: { changes: 2 } })
    const indexes = []
    for (const value of ['1', '2', '3']) indexes.push(indexOf(await running.put('x', value)))
    expect(await running.ask('/watch?from=1')).toMatchObject({
      status: 410,
      json: { error: 'compacted', message: aText, first: indexes[0]! + 1 },
    })
    const headers = { 'last-event-id': String(indexes[0]! - 1) }
    expect((await running.ask('/watch', { headers })).status).toBe(410)
    const watcher = await watch(running, `from=${indexes[0]! + 1}`)
    expect((await count(watcher, 2)).map(({ id }) => id)).toEqual(indexes.slice(1))
  })
})

describe('a watch whose changes a snapshot skips', () => {
  /** A server whose changes the test makes up. */
  async function behind() {
    const trace$ = new Subject<Trace>()
    const restored$ = new Subject<number>()
    const running = await started({
      service: { changes: new ChangeBuffer({ trace$, restored$, history: log }) },
    })
    const write = (version: number) =>
      trace$.next(
        traced({
          index: version,
          term: 1,
          ok: true,
          result: { ok: true, version },
          command: ['put', 'x', Buffer.from('x'), null],
        }),
      )
    return { running, write, jump: (through: number) => restored$.next(through) }
  }

  it('a watch ends if a snapshot skips its next changes, and says which index is kept [F52]', async () => {
    const { running, write, jump } = await behind()
    const idle = await watch(running, 'from=1&prefix=nothing')
    const reading = await watch(running, 'from=1')
    write(1)
    await count(reading, 1)
    jump(100)
    write(101)
    for (const watcher of [idle, reading]) {
      await eventually(() => watcher.isOver() || undefined)
      expect(watcher.error()).toEqual({ error: 'compacted', message: aText, first: 101 })
    }
    expect(reading.events.map(({ id }) => id)).toEqual([1])
    const resumed = await running.ask('/watch', { headers: { 'last-event-id': '1' } })
    expect(resumed).toMatchObject({ status: 410, json: { error: 'compacted', first: 101 } })
    expect((await count(await watch(running, 'from=101'), 1)).map(({ id }) => id)).toEqual([101])
  })

  it('a watch continues if it only needs changes after the snapshot', async () => {
    const { running, write, jump } = await behind()
    const watcher = await watch(running, 'from=101')
    write(1)
    jump(100)
    write(101)
    expect((await count(watcher, 1)).map(({ id }) => id)).toEqual([101])
    expect(watcher.isOver()).toBe(false)
  })

  it('a watch that does not read is also ended if a snapshot skips its changes [F72]', async () => {
    const { running, write, jump } = await behind()
    const watcher = await watch(running, 'from=1')
    watcher.response.pause()
    write(1)
    jump(100)
    await eventually(async () => (await running.clients()) === 0 || undefined)
  })
})

describe('a server that restarts from a snapshot', () => {
  it('a restarted server has the changes after its snapshot, and refuses watches from before [F52]', async () => {
    const disk = memoryDisk()
    const before = await started({ storage: memory(disk), snapshotTailBytes: 0 })
    for (const value of ['1', '2', '3']) await before.put('x', value)
    const snapshot = indexOf(await before.ask('/snapshot', { method: 'POST' }))
    const index = indexOf(await before.put('x', '4'))
    before.stop()
    const after = await started({ storage: memory(disk) })
    expect(await after.ask('/watch?from=1')).toMatchObject({
      status: 410,
      json: { error: 'compacted', first: snapshot + 1 },
    })
    const rest = await count(await watch(after, `from=${snapshot + 1}`), 1)
    expect(rest.map(({ id }) => id)).toEqual([index])
    expect((await after.ask('/kv/x')).text).toBe('4')
  })
})

describe('a watch that has missed nothing', () => {
  /** A server whose snapshot covers more than its last write, as after two restarts. */
  async function restarted(...keys: readonly string[]) {
    const disk = memoryDisk()
    const indexes: number[] = []
    const begin = async () => {
      const running = await started({ storage: memory(disk) })
      await eventually(async () => (await running.ask('/kv/x')).status === 404 || undefined)
      return running
    }
    let running = await begin()
    for (const key of keys) indexes.push(indexOf(await running.put(key, key)))
    for (let i = 0; i < 2; i++) {
      await running.ask('/snapshot', { method: 'POST' })
      running.stop()
      running = await begin()
    }
    const first = indexes[0]!
    expect(running.history.first).toBeGreaterThan(indexes.at(-1)! + 1)
    const resume = (query = '') => watch(running, query, { 'last-event-id': String(first) })
    return { running, resume }
  }

  it('a watch continues at a server that has only a snapshot of the time between', async () => {
    const { running, resume } = await restarted('a')
    const watcher = await resume()
    expect(watcher.response.statusCode).toBe(200)
    const index = indexOf(await running.put('a', '2'))
    expect((await count(watcher, 1)).map(({ id }) => id)).toEqual([index])
  })

  it('a watch continues if its keys were not written, whatever happened to others', async () => {
    const { resume } = await restarted('a', 'b')
    expect((await resume('prefix=a')).response.statusCode).toBe(200)
    expect((await resume('prefix=b')).response.statusCode).toBe(410)
    expect((await resume()).response.statusCode).toBe(410)
  })
})

describe('an idle watch', () => {
  it('an idle watch gets the newest index soon after other keys are written', async () => {
    const running = await started()
    const watcher = await watch(running, 'prefix=nothing')
    const index = indexOf(await running.put('x', '1'))
    await eventually(() => watcher.id() === index || undefined)
    expect(watcher.comments()).toBe(0)
  })

  it('an idle watch gets keep-alives with the newest index', async () => {
    const running = await started({ service: { keepAlive: 10 } })
    const watcher = await watch(running, 'prefix=nothing')
    const index = indexOf(await running.put('x', '1'))
    await eventually(() => (watcher.comments() > 2 && watcher.id() === index) || undefined)
    expect(watcher.events).toEqual([])
  })
})

describe('a client that does not read', () => {
  const large = 'x'.repeat(500_000)

  it('a client is disconnected if it reads nothing between two keep-alives [F72]', async () => {
    const running = await started({ service: { keepAlive: 100 } })
    const watcher = await watch(running, '')
    watcher.response.pause()
    for (let i = 0; i < 40; i++) await running.put('x', large)
    await eventually(async () => (await running.clients()) === 0 || undefined)
  })

  it('a slow client is disconnected once its next change is dropped, and resumes if it can [F72]', async () => {
    const running = await started({ limits: { changes: 4 } })
    const watcher = await watch(running, '')
    watcher.response.pause()
    for (let i = 0; i < 40; i++) await running.put('x', large)
    watcher.response.resume()
    await eventually(() => watcher.isOver() || undefined)
    expect(watcher.events.length).toBeLessThan(40)
    const { first } = running.history
    expect(watcher.error()).toEqual({ error: 'compacted', message: aText, first })
    const ids = watcher.events.map(({ id }) => id)
    expect(ids).toEqual(ids.map((_, i) => ids[0]! + i))
  })
})
