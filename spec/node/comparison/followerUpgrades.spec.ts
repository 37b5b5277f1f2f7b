import { firstValueFrom } from 'rxjs'
import { seeded } from 'rxraft/testing'
import { describe, expect, it, vi } from 'vitest'
import { delayed } from '../../../tools/simulator/durable/databaseFaults.ts'
import { Servers as Databases } from '../machines/durable/support.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { repaired, Servers } from './servers.ts'

const next = { ...repaired, version: 1, upgrade: (sum: number) => 100 * sum }

describe.each([...'ab'])('upgrade without a version, at the old code of %s', (id) => {
  function inDeploy() {
    const servers = new Servers(repaired)
    servers.apply(2)
    servers.start(next, 'c')
    const upgrade = (version?: number) =>
      servers.finish(servers.nodes[id]!.upgrade(version, { timeout: 900 }))
    return { servers, upgrade }
  }

  it('fails while a member has newer code, running or not', () => {
    const { servers, upgrade } = inDeploy()
    const blocked = { code: 'upgrade-blocked', version: 1, lacking: ['a', 'b'] }
    expect(upgrade()).toMatchObject(blocked)
    expect(upgrade(0)).toBe(0)
    servers.stop('c')
    expect(upgrade()).toMatchObject(blocked)
  })

  it('succeeds after a rollback', () => {
    const { servers, upgrade } = inDeploy()
    servers.start(repaired, 'c')
    expect(upgrade()).toBe(0)
  })
})

describe('upgrade on a follower', () => {
  it('waits for all voters, switches all servers, and can be repeated', () => {
    const servers = new Servers(repaired, { forward: false })
    const upgrade = () => servers.finish(servers.nodes.b!.upgrade(1, { timeout: 900 }))
    servers.apply(2)
    servers.start(next, ...'bc')
    expect(upgrade()).toMatchObject({ code: 'upgrade-blocked', lacking: ['a'] })
    servers.start(next, 'a')
    expect([upgrade(), upgrade()]).toEqual([1, 1])
    expect(servers.readAll()).toEqual([200, 200, 200])
  })

  it('is not appended by a leader that lacks the code, which may have no clock for it', () => {
    const servers = new Servers(repaired)
    servers.apply(2)
    servers.start(next, ...'bc')
    const upgrade$ = servers.nodes.b!.upgrade(1, { force: true, timeout: 900 })
    const error = servers.finish(upgrade$)
    expect(error).toMatchObject({ code: 'timeout' })
    expect(String(error)).toContain('the leader a has version 0 of the machine')
    expect(servers.readAll()).toEqual([2, 2, 2])
  })

  it('names the leader at a witness', () => {
    const servers = new Servers(next, { witnesses: ['c'] })
    expect(servers.finish(servers.nodes.c!.upgrade())).toMatchObject({ leader: 'a' })
  })

  it('runs a failing migration once, outlasts its timeout, and gives its error', async () => {
    const servers = new Databases()
    const options = { members: [...'ab'], priorities: { a: 9 } }
    const all = options.members.map((id) => servers.add(id, options).start())
    await all[0]!.append('x')
    const error = new Error('duplicate')
    const migrate = vi.fn(() => ({ ok: false as const, error }))
    const upgrade = () => delayed(migrate, (run) => servers.clock.after(1_000, run))
    for (const server of all) server.start(() => ({ version: 1, versionHashes: ['1'], upgrade }))
    await servers.advance(1_500)
    const calls = [1, 2].map(() => firstValueFrom(all[1]!.node.upgrade(1, { timeout: 300 })))
    for (const call of await servers.settle(Promise.allSettled(calls)))
      expect(call).toMatchObject({ reason: { code: 'upgrade-refused', cause: error } })
    await all[0]!.append('y')
    expect(migrate).toHaveBeenCalledTimes(2)
  })
})

it('an upgrade continues when its server loses the leadership', () => {
  const servers = new Servers(repaired, { priorities: {} })
  servers.apply(2)
  servers.start(next, ...'abc')
  const leader = servers.nodes[servers.status('a').leader!]!
  let inForce: unknown
  servers.stop(leader.id === 'c' ? 'b' : 'c')
  leader.upgrade().subscribe((version) => (inForce = version))
  servers.finish(leader.transfer())
  servers.start(next, leader.id === 'c' ? 'b' : 'c')
  expect(inForce).toBe(1)
})

it('an upgrade whose trial costs the leadership needs no second trial', async () => {
  const servers = new VirtualCluster<number, number | string, number, null, number>()
  const upgrade = vi.fn(next.upgrade)
  const random = seeded(1)
  for (const machine of [repaired, { ...next, upgrade }]) {
    for (const id of 'abc') servers.restart(id, { members: [...'abc'], machine, random })
    servers.pass(2_000)
  }
  const leader = (await firstValueFrom(servers.node('a').status$)).leader!
  upgrade.mockImplementationOnce((sum) => {
    servers.partition([[leader], servers.ids.filter((id) => id !== leader)])
    servers.clock.after(1_000, () => servers.partition(undefined))
    return sum
  })
  expect(await servers.settle(firstValueFrom(servers.node(leader).upgrade()))).toBe(1)
  servers.pass(100)
  expect(upgrade).toHaveBeenCalledTimes(4)
})
