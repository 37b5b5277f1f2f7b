import { firstValueFrom, lastValueFrom, timer, type Observable } from 'rxjs'
import { beforeEach, describe, expect, it, vi } from 'vitest'
import { memory, memoryDisk } from '../../../../adapters/storage/memory.ts'
import { commitsFrom } from '../../../../operators/commitsFrom.ts'
import { raft } from '../../../../node/raft.ts'
import {
  SimulatedDatabase,
  type DurableStore,
} from '../../../../tools/simulator/durable/simulatedDatabase.ts'
import { store } from '../../../../tools/simulator/workload/store.ts'
import { append, Servers } from './support.ts'

let servers: Servers
beforeEach(() => void (servers = new Servers()))

const last = <T>(source$: Observable<T>) => servers.settle(lastValueFrom(source$))
const after = (ms: number) => firstValueFrom(timer(ms, servers.clock))
const fail = (): never => {
  throw new RangeError('no way')
}
const slowApply = (machine: DurableStore): Partial<DurableStore> => ({
  apply: (entries) => after(100).then(() => machine.apply(entries)),
})

function collect<T>(source$: Observable<T>): T[] {
  const values: T[] = []
  source$.subscribe((value) => values.push(value))
  return values
}

describe('a durable machine that restarts', () => {
  it('gets no entry twice: restored$ names the gap in commits$, and commitsFrom has none', async () => {
    const a = servers.add().start()
    await a.append('xy')
    const { node } = a.start()
    const [restored, commits, all] = [
      collect(node.restored$),
      collect(node.commits$),
      collect(commitsFrom(node, 1)),
    ]
    await a.append('z')
    expect(a.list).toBe('xyz')
    expect(restored).toEqual([4])
    expect(commits.map(({ command }) => command.value)).toEqual(['z'])
    expect(all.map(({ command }) => command.value)).toEqual(['x', 'y', 'z'])
  })

  it('gives a repeated request the error of its first attempt', async () => {
    const error = new RangeError('overdrawn')
    const a = servers.add().start(() => ({ apply: () => [{ ok: false, error }] }))
    await servers.settle(a.node.ready())
    const request = { session: await last(a.node.session()), sequence: 0 }
    const failed = { code: 'command-failed', cause: error }
    await expect(last(a.node.propose(append('x'), { request }))).rejects.toMatchObject(failed)
    await servers.settle(a.start().node.ready())
    await expect(last(a.node.propose(append('x'), { request }))).rejects.toMatchObject(failed)
    expect(a.list).toBeUndefined()
  })

  it('finds the result of an idle session, and has dropped those of a busy one', async () => {
    const a = servers.add('a', { snapshotBytes: 2048 }).start()
    await servers.settle(a.node.ready())
    const request = { session: await last(a.node.session()), sequence: 0 }
    const first = await last(a.node.propose(append('!'), { request }))
    for (let i = 0; i < 100; i++) await a.append('abcde')
    const rows = await a.database.machine().open()
    expect(rows.reduce((bytes, [, value]) => bytes + value.length, 0)).toBeLessThan(2048)
    await servers.settle(a.start().node.ready())
    expect(await last(a.node.propose(append('!'), { request }))).toEqual(first)
  })

  it('builds a lost database again while the log has all entries', async () => {
    const a = servers.add().start()
    await a.append('xy')
    await last(a.node.snapshot())
    a.database = new SimulatedDatabase()
    await a.start().append('z')
    expect(a.list).toBe('xyz')
  })

  it('refuses a database that is older than the beginning of the log', async () => {
    const a = servers.add('a', { snapshotTailBytes: 0 }).start()
    await a.append('xy')
    await last(a.node.snapshot())
    a.database = new SimulatedDatabase()
    expect(await servers.settle(a.start().failure)).toMatchObject({
      code: 'database-behind',
      index: 0,
      firstIndex: 5,
    })
  })

  it('refuses the database of another cluster, and leaves it as it is', async () => {
    const a = servers.add().start()
    await a.append('xy')
    a.disk = memoryDisk()
    await expect(a.start().append('abc')).rejects.toMatchObject({
      cause: { code: 'wrong-database' },
    })
    expect(a.list).toBe('xy')
  })

  it('refuses the snapshot of a reducer, and a reducer refuses its snapshot', async () => {
    const [a, b] = [servers.add('a').start(), servers.add('b')]
    await a.append('x')
    await last(a.node.snapshot())
    a.running!.unsubscribe()
    const refusing = raft({ id: 'a', machine: store, storage: memory(a.disk) })
    refusing.connect()
    await expect(lastValueFrom(refusing.status$)).rejects.toThrow('that of a durable machine')
    const reducer = raft({ id: 'b', machine: store, storage: memory(b.disk) })
    const running = reducer.connect()
    await reducer.apply(append('x'))
    await lastValueFrom(reducer.snapshot())
    running.unsubscribe()
    expect(String(await servers.settle(b.start().failure))).toContain('that of a reducer')
  })
})

describe('a durable machine that fails or is slow', () => {
  it.each([fail, () => []])(
    'stops the node with the index, and gets the entry again: %#',
    async (apply) => {
      const close = vi.fn()
      const a = servers.add().start(() => ({ apply, close }))
      await expect(a.append('x')).rejects.toMatchObject({ code: 'stopped', outcome: 'unknown' })
      expect(String(await a.failure)).toMatch(/MachineFailed: .* apply entries \d to 3/)
      expect(close).toHaveBeenCalledOnce()
      await a.start().append('y')
      expect(a.list).toBe('xy')
    },
  )

  it.each([
    'cannot checkpoint app.db: database or disk is full',
    'ENOSPC: no space left on device, write',
    'EDQUOT: disk quota exceeded, write',
  ])('asks for space before it suggests dropping an entry: %s', async (message) => {
    const apply = (): never => {
      throw new Error(message)
    }
    const a = servers.add().start(() => ({ apply }))
    await expect(a.append('x')).rejects.toMatchObject({ code: 'stopped' })
    expect(String(await a.failure)).toContain(
      'Free space on its disk, and start this server again. Only if entry 3 alone fills every disk again,',
    )
  })

  it('names both causes of an error that SQLite leaves vague', async () => {
    const apply = (): never => {
      throw new Error('cannot checkpoint app.db: disk I/O error')
    }
    const a = servers.add().start(() => ({ apply }))
    await expect(a.append('x')).rejects.toMatchObject({ code: 'stopped' })
    expect(String(await a.failure)).toContain(
      'if a disk fails, and also if it was full for a moment. Check the disk and its free space, and start this server again',
    )
  })

  it('is not closed if it cannot open', async () => {
    const close = vi.fn()
    const a = servers.add().start(() => ({ open: fail, close }))
    expect(String(await a.failure)).toContain('could not open its database: no way')
    expect(close).not.toHaveBeenCalled()
  })

  it('is refused without one of its methods', () => {
    expect(() => servers.add().start(() => ({ sync: undefined as never }))).toThrow(
      'machine.sync is undefined',
    )
  })

  it('is closed after its transaction, and disposing waits for that', async () => {
    const close = vi.fn((): void => expect(a.list).toBe('x'))
    const a = servers.add().start((machine) => ({ ...slowApply(machine), close }))
    await servers.settle(a.node.ready())
    a.node.submit(append('x'), { applied: vi.fn(), failed: vi.fn() })
    await servers.advance(50)
    await servers.settle(Promise.resolve(a.running![Symbol.asyncDispose]()))
    expect(close).toHaveReturnedTimes(1)
  })

  it('shows no result of an open transaction to a repeated request', async () => {
    const { node } = servers.add().start(slowApply)
    await servers.settle(node.ready())
    const request = { session: await last(node.session()), sequence: 0 }
    node.propose(append('x'), { request }).subscribe()
    await servers.advance(50)
    expect(await last(node.propose(append('x'), { request }))).toMatchObject({
      result: { swapped: true },
    })
  })

  it.each(['linearizable', 'stale', { within: 500 }, { atLeast: 3 }] as const)(
    'answers a query later, unless it times out or the node stops: %j',
    async (consistency) => {
      const a = servers
        .add()
        .start((machine) => ({ query: (key) => after(100).then(() => machine.query!(key)) }))
      await a.append('x')
      expect(await last(a.node.query('list', { consistency }))).toBe('x')
      await expect(last(a.node.query('list', { consistency, timeout: 20 }))).rejects.toMatchObject({
        code: 'timeout',
      })
      servers.clock.after(20, () => a.running!.unsubscribe())
      await expect(last(a.node.query('list', { consistency }))).rejects.toMatchObject({
        code: 'stopped',
      })
    },
  )
})

describe('servers with durable machines', () => {
  async function withLearner(own: Partial<DurableStore>, other: Partial<DurableStore>) {
    const options = { fingerprintEntries: 4, forward: true }
    const a = servers.add('a', options).start(() => ({ version: 2 }))
    await a.append('x')
    const b = servers.add('b', { ...options, members: [] }).start(() => other)
    await servers.settle(a.start(() => own).node.ready())
    await last(a.node.change({ learners: ['b'] }))
    await servers.advance(100)
    return { a, b }
  }

  it('begin with the version of their first leader, and switch only when a server is asked to', async () => {
    const { a, b } = await withLearner({ version: 4 }, { version: 4 })
    expect([a.database.data.version, b.database.data.version]).toEqual([2, 2])
    expect(await last(b.node.upgrade(3))).toBe(3)
    await expect(last(a.node.upgrade(5))).rejects.toThrow('from 0 to 4')
    expect(await last(a.node.upgrade())).toBe(4)
    expect(await last(a.node.upgrade(3))).toBe(4)
    await servers.advance(100)
    expect(b.database.data).toMatchObject({ version: 4, effects: 5 })
    expect(await firstValueFrom(b.node.status$)).toMatchObject({ machineVersion: 4 })
  })

  it('stop with the number of a version that they do not know, in the log or in the database', async () => {
    const { a, b } = await withLearner({ version: 3 }, { version: 2 })
    await last(a.node.upgrade())
    const unknown = { code: 'unknown-version', version: 3, known: 2 }
    expect(await servers.settle(b.failure)).toMatchObject(unknown)
    expect(await servers.settle(a.start(() => ({ version: 2 })).failure)).toMatchObject(unknown)
  })

  it('propose no upgrade whose trial fails', async () => {
    const { a } = await withLearner({ version: 3, rehearse: fail }, { version: 3 })
    await expect(last(a.node.upgrade())).rejects.toMatchObject({ code: 'upgrade-refused' })
    await a.append('y')
    expect(a.database.data.version).toBe(2)
  })

  it("do not start if their fingerprint differs from the leader's", async () => {
    const { b } = await withLearner({ version: 2 }, { version: 2, fingerprint: () => 'other' })
    await servers.advance(1_000)
    await expect(last(b.node.query('k'))).rejects.toMatchObject({
      cause: { code: 'replay-differs', peers: ['a'] },
    })
  })

  it('send a new server the database once, while commits go on and the log is short', async () => {
    const options = {
      snapshotEntries: 5,
      snapshotTailBytes: 0,
      maxAppendBytes: 1024,
      maxInflightBytes: 1024,
    }
    const close = vi.fn()
    const a = servers.add('a', options).start((machine) => ({
      snapshot: async () => {
        const snapshot = await machine.snapshot()
        return { ...snapshot, close: close.mockImplementation(() => snapshot.close()) }
      },
    }))
    await a.append(Array.from({ length: 100 }, () => 'x'.repeat(900)))
    const b = servers.add('b', { ...options, members: [] }).start()
    await last(a.node.change({ learners: ['b'] }))
    for (let i = 0; i < 150; i++) await a.append('y')
    await servers.advance(500)
    expect(b.list).toBe(a.list)
    expect(close).toHaveBeenCalledOnce()
  })
})
