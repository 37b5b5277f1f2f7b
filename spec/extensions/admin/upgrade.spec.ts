import { filter, firstValueFrom } from 'rxjs'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { network } from 'rxraft/transport/memory'
import { expect, it } from 'vitest'
import { containing } from '../../kv/support.ts'
import { counter } from '../replica/support.ts'
import { cli, connected, urlOf } from './support.ts'

it('rxraft upgrade works through a follower and a witness, and says why it fails', async () => {
  const [members, net] = [[...'abc'], network()]
  const storages = members.map(() => memory())
  const start = (machine: typeof counter) =>
    members.map((id, i) => {
      const own = { id, storage: storages[i]!, transport: net.join(id) }
      const roles = { members, witnesses: ['c'], priorities: { a: 9 } }
      return connected(raft({ ...own, ...roles, machine, log: false }))
    })
  const old = start(counter)
  await old[0]!.apply(1)
  await Promise.all(old.map((node) => node.stop()))
  const upgrade = (count: number, version: number) => {
    if (version === 3) throw new Error('no third')
    return count
  }
  const nodes = start({ ...counter, version: 3, upgrade } as typeof counter)
  await nodes[0]!.apply(1)
  await firstValueFrom(nodes[2]!.leader$.pipe(filter((leader) => leader?.id === 'a')))
  const [, follower, witness] = (await Promise.all(nodes.map(urlOf))) as [string, string, string]
  const says = (text: string, code = 0) => ({ code, text: containing(text) })
  expect(await cli(follower, 'upgrade --to 1')).toEqual(says('version 1 is in force'))
  expect(await cli(witness, 'upgrade --to 2')).toEqual(says('version 2 is in force'))
  expect(await cli(follower, 'upgrade')).toEqual(says('changed nothing: no third', 1))
  expect(await cli(follower, 'upgrade --to 4')).toEqual(says('from 0 to 3', 1))
})

it('rxraft upgrade without --to fails at a server with the old code', async () => {
  const [members, net] = [[...'ab'], network()]
  const storages = members.map(() => memory())
  const start = (i: number, machine: typeof counter) => {
    const own = { id: members[i]!, storage: storages[i]!, transport: net.join(members[i]!) }
    return connected(raft({ ...own, members, machine, log: false }))
  }
  const [a, b] = [start(0, counter), start(1, counter)]
  await a.apply(1)
  await b.stop()
  await start(1, { ...counter, version: 1 } as typeof counter).ready()
  const text = containing('the upgrade to version 1 changed nothing, because a has version 0')
  expect(await cli(await urlOf(a), 'upgrade')).toEqual({ code: 1, text })
})

it('rxraft upgrade --to says UpgradeBlocked at a voter and a witness with the old code', async () => {
  const [members, net] = [[...'abc'], network()]
  const storages = members.map(() => memory())
  const start = (i: number, machine: typeof counter) => {
    const own = { id: members[i]!, storage: storages[i]!, transport: net.join(members[i]!) }
    const roles = { members, witnesses: ['c'], priorities: { a: 9 } }
    return connected(raft({ ...own, ...roles, machine, log: false }))
  }
  const [a, b, c] = [start(0, counter), start(1, counter), start(2, counter)]
  await firstValueFrom(c.leader$.pipe(filter((leader) => leader?.id === 'a')))
  await b.stop()
  await start(1, { ...counter, version: 1 } as typeof counter).ready()
  for (const url of await Promise.all([a, c].map(urlOf))) {
    for (const line of ['upgrade', 'upgrade --to 1']) {
      const { code, text } = await cli(url, line)
      expect([code, text]).toEqual([1, expect.stringMatching(/a has version 0.*\nUpgradeBlocked/)])
    }
    const text = containing('No member has a version above 1')
    expect(await cli(url, 'upgrade --to 2')).toEqual({ code: 1, text })
  }
})
