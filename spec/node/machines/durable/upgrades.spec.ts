import { firstValueFrom, lastValueFrom } from 'rxjs'
import { expect, it, vi } from 'vitest'
import { delayed } from '../../../../tools/simulator/durable/databaseFaults.ts'
import { append, Servers } from './support.ts'

it('an upgrade with hashes has no trial, and outlasts its timeout', async () => {
  const servers = new Servers()
  const server = servers.add().start()
  await server.append('x')
  const rehearse = vi.fn()
  const upgrade = () =>
    delayed(
      () => undefined,
      (run) => servers.clock.after(1_000, run),
    )
  const { node } = server.start(() => ({ version: 1, versionHashes: ['1'], rehearse, upgrade }))
  await servers.settle(node.ready())
  expect(await servers.settle(lastValueFrom(node.upgrade(1, { timeout: 100 })))).toBe(1)
  expect(rehearse).not.toHaveBeenCalled()
})

it('autoUpgrade tries a failing upgrade once, and a server with the old code can follow', async () => {
  const servers = new Servers()
  const members = ['a', 'b']
  const all = members.map((id) => servers.add(id, { members, autoUpgrade: true }).start())
  await all[0]!.append('x')
  const upgrade = vi.fn(() => ({ ok: false as const, error: new Error('duplicate') }))
  for (const server of all) server.start(() => ({ version: 1, versionHashes: ['1'], upgrade }))
  await servers.advance(2_000)
  servers.clock.runUntil(servers.clock.now() + 70_000)
  expect(upgrade).toHaveBeenCalledTimes(2)
  const { leader } = await firstValueFrom(all[0]!.node.status$)
  const late = servers.add('c', { members: [] }).start()
  await servers.settle(
    lastValueFrom(all[members.indexOf(leader!)]!.node.change({ learners: ['c'] })),
  )
  await late.append('y')
  expect(late.list).toBe('xy')
})

it('a second run gets a command that the first has not changed, with its bytes', async () => {
  const servers = new Servers()
  const command = { ...append('x'), bytes: Uint8Array.of(1) }
  let again: unknown
  const { node } = servers.add().start((machine) => ({
    apply: (entries, context) => {
      Object.assign(entries[0]!.command as typeof command, { key: 'other' }).bytes.fill(9)
      again = context!.decode(0)
      return machine.apply(entries)
    },
  }))
  await servers.settle(node.apply(command))
  expect(again).toEqual(command)
})
