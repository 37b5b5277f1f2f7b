import { firstValueFrom } from 'rxjs'
import { describe, expect, it } from 'vitest'
import type { Notice } from '../../../../lib/protocol/storage.ts'
import type { DurableHost, DurableShortage } from '../../../../lib/types/durableMachine.ts'
import { append, Servers } from './support.ts'

const SPACE: DurableShortage = { lacks: 'space', reason: 'it is full', entry: 7 }

async function started(members: readonly string[]) {
  const servers = new Servers()
  const all = members.map((id) => {
    const notices: Notice[] = []
    let host: DurableHost | undefined
    const server = servers.add(id, { members, log: (notice) => notices.push(notice) })
    const { node } = server.start((machine) => ({
      open: (given) => {
        host = given
        return machine.open()
      },
    }))
    const status = () => servers.settle(firstValueFrom(node.status$))
    return { server, node, notices, status, host: () => host! }
  })
  await all[0]!.server.append('x')
  await servers.advance(1000)
  const leader = async () => {
    const { leader: id } = await all[0]!.status()
    return all.find(({ node }) => node.id === id)!
  }
  return { servers, all, leader }
}

describe('a server whose machine waits', () => {
  it.each([
    ['space', 'no-space', 'space-again'],
    ['descriptors', 'no-descriptor', 'descriptor-again'],
  ] as const)('for %s says so once, is not ready, and hands over', async (lacks, ...codes) => {
    const { servers, leader } = await started(['a', 'b', 'c'])
    const short = await leader()
    short.notices.length = 0
    short.host().onShortage({ ...SPACE, lacks })
    short.host().onShortage({ ...SPACE, lacks })
    await servers.advance(1000)
    expect(await short.status()).toMatchObject({ role: 'follower', isReady: false })
    short.host().onShortage(undefined)
    await servers.advance(1000)
    expect(await short.status()).toMatchObject({ isReady: true })
    expect(short.notices.map(({ code }) => code)).toEqual(codes)
  })

  it('leads while all wait, refuses commands, and hands over to the first with space', async () => {
    const { servers, all, leader } = await started(['a', 'b', 'c'])
    const first = await leader()
    const { term } = await first.status()
    for (const { host } of all) host().onShortage(SPACE)
    await servers.advance(5000)
    expect(await first.status()).toMatchObject({ role: 'leader', term })
    const proposed = firstValueFrom(first.node.propose(append('y')))
    await expect(servers.settle(proposed)).rejects.toMatchObject({ code: 'no-space' })
    expect(first.notices.at(-1)!.message).toContain('failEntries: [7]')
    const last = all.findLast((it) => it !== first)!
    last.host().onShortage(undefined)
    await servers.advance(1000)
    expect((await leader()).node.id).toBe(last.node.id)
  })

  it('ends the wait when it stops', async () => {
    const { servers, leader } = await started(['a'])
    const { node, host } = await leader()
    host().onShortage(SPACE)
    expect(host().signal.aborted).toBe(false)
    await servers.settle(node.stop())
    expect(host().signal.aborted).toBe(true)
  })
})
