import { firstValueFrom } from 'rxjs'
import { beforeEach, describe, expect, it } from 'vitest'
import { whileLeader } from '../../../../operators/whileLeader.ts'
import { SimulatedDatabase } from '../../../../tools/simulator/durable/simulatedDatabase.ts'
import { append, Servers } from './support.ts'
import { positionsOf } from '../../../support/positions.ts'

let servers: Servers
beforeEach(() => void (servers = new Servers()))

const commitDelay = 1_000
const start = () => servers.add().start(() => ({ commitDelay }))

describe('a durable machine with a commit delay', () => {
  it('gives results at once, and commits their commands together after the delay', async () => {
    const a = start()
    await a.append('x')
    await a.append('y')
    expect(a.list).toBeUndefined()
    await servers.advance(commitDelay)
    expect(a.list).toBe('xy')
  })

  it('needs no transaction for each position of a consumer when it replays its log', async () => {
    const a = start()
    a.node.consume('mailer', () => undefined, { after: 0 }).subscribe()
    for (const value of 'abcdefghijklmnopqrst') {
      await a.append(value)
      await servers.advance(commitDelay)
    }
    const positions = positionsOf(a.node)
    let commits = 0
    a.running!.unsubscribe()
    a.database = new SimulatedDatabase()
    a.start((machine) => ({
      commitDelay,
      commit: (rows) => {
        commits++
        return machine.commit(rows)
      },
    }))
    await servers.advance(2 * commitDelay)
    expect(a.list).toBe('abcdefghijklmnopqrst')
    expect(positionsOf(a.node)['mailer']).toBeGreaterThanOrEqual(positions['mailer']!)
    expect(commits).toBeLessThan(10)
  })

  it('commits at once for a query', async () => {
    const a = start()
    await a.append('x')
    expect(await firstValueFrom(a.node.query('list', { consistency: 'stale' }))).toBe('x')
  })

  it('commits before its log is compacted', async () => {
    const a = start()
    await a.append('x')
    await servers.settle(firstValueFrom(a.node.snapshot()))
    a.database.losePower(0)
    expect(a.list).toBe('x')
  })

  it('commits when its node stops', async () => {
    const a = start()
    await a.append('x')
    a.running!.unsubscribe()
    expect(a.list).toBe('x')
  })

  it('commits nothing after a failed call, and gets those commands again from the log', async () => {
    const a = servers.add().start((machine) => ({
      commitDelay,
      apply: (entries) => {
        const results = machine.apply(entries)
        if (entries[0]!.command.value === 'y') throw new Error('the disk is gone')
        return results
      },
    }))
    await a.append('x')
    await expect(a.append('y')).rejects.toMatchObject({ outcome: 'unknown' })
    expect(a.list).toBeUndefined()
    await a.start().append('z')
    expect(a.list).toBe('xyz')
  })

  it('runs work of whileLeader that applies commands', async () => {
    const { node } = start()
    const work = async () => {
      await node.apply(append('x'))
      return firstValueFrom(node.query('list'))
    }
    expect(await servers.settle(firstValueFrom(node.role$.pipe(whileLeader(work))))).toBe('x')
  })

  it.each([-1, NaN, Infinity, '20'])('refuses the delay %o', (delay) => {
    expect(() => servers.add().start(() => ({ commitDelay: delay as number }))).toThrow(
      /machine.commitDelay/,
    )
  })
})
