import { expect, it } from 'vitest'
import { memory } from '../../../../adapters/storage/memory.ts'
import { restoreCluster } from '../../../../node/backup/restoreCluster.ts'
import type { DurableStore } from '../../../../tools/simulator/durable/simulatedDatabase.ts'
import { Servers } from './support.ts'

it('the database of a backup belongs to the new cluster on disk, before any later snapshot can come', async () => {
  const servers = new Servers()
  const old = servers.add('a').start()
  await old.append('x')
  const restored = servers.add('b')
  const backup = old.node.backup()
  await servers.settle(restoreCluster(memory(restored.disk), { id: 'b', backup }))
  await restored.start().append('y')

  servers.cluster.crash('b')
  restored.database.losePower(0)
  let restores = 0
  restored.start((machine) => ({
    restore: () => {
      restores++
      return machine.restore()
    },
  }))
  await restored.append('z')
  expect([restored.list, restores]).toEqual(['xyz', 0])
})

const CALLS = ['stage', 'restore', 'commit', 'sync'] as const
const never = (): Promise<never> => new Promise(() => {})
const hangIn = (call: (typeof CALLS)[number]) => (): Partial<DurableStore> => ({ [call]: never })

const crashes = CALLS.flatMap((first) =>
  ['a crash', 'a power cut'].flatMap((kind) => CALLS.map((second) => ({ kind, first, second }))),
)

it.each(crashes)(
  'a restored server that needs a later snapshot survives $kind in $first, and then a power cut in $second',
  async ({ kind, first, second }) => {
    const servers = new Servers()
    const old = servers.add('old').start()
    await old.append('x')
    const backup: Uint8Array[] = []
    await servers.settle(
      (async () => {
        for await (const chunk of old.node.backup()) backup.push(chunk.slice())
      })(),
    )
    const members = ['a', 'b', 'c']
    const [late, ...others] = members.map((id) =>
      servers.add(id, { members, snapshotEntries: 2, snapshotTailBytes: 0 }),
    )
    const at = new Date()
    for (const [i, { disk }] of [late!, ...others].entries())
      await servers.settle(restoreCluster(memory(disk), { id: members[i]!, members, backup, at }))
    for (const server of others) server.start()
    for (const value of 'abcdef') await others[0]!.append(value)

    late!.start(hangIn(first))
    await servers.advance(2_000)
    servers.cluster.crash('a')
    if (kind === 'a power cut') late!.database.losePower(0)
    late!.start(hangIn(second))
    await servers.advance(2_000)
    servers.cluster.crash('a')
    late!.database.losePower(0)

    late!.start()
    expect(await Promise.race([late!.append('z').then(() => late!.list), late!.failure])).toBe(
      'xabcdefz',
    )
  },
)
