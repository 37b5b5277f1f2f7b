import { expect, it } from 'vitest'
import { memory } from '../../../../adapters/storage/memory.ts'
import { restoreCluster } from '../../../../node/backup/restoreCluster.ts'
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
