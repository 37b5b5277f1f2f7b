import { firstValueFrom } from 'rxjs'
import { combine, ConfigError } from 'rxraft'
import { coordinate, coordination, type Queue } from 'rxraft/coordination'
import { describe, expect, it, onTestFinished } from 'vitest'
import { duringTest } from '../../support/duringTest.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'

async function withDoneJob() {
  const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
  onTestFinished(servers.stop)
  const queue = coordinate(servers.restart('a', { machine: combine(coordination) })).queue('q')
  duringTest(queue.work(() => 'sent'))
  const id = await servers.settle(queue.add('mail'))
  await servers.settle(queue.result(id))
  return { queue, id, settle: servers.settle }
}

describe.each<[string, (queue: Queue<unknown>, id: string) => Promise<unknown>, unknown]>([
  ['get', (queue, id) => queue.get(id), expect.objectContaining({ id: 1 })],
  ['watch', (queue, id) => firstValueFrom(queue.watch(id)), expect.objectContaining({ id: 1 })],
  ['result', (queue, id) => queue.result(id), 'sent'],
  ['retry', (queue, id) => queue.retry(id), false],
  ['remove', (queue, id) => queue.remove(id), true],
])('queue.%s', (_, call, expected) => {
  it('takes the digits of an id', async () => {
    const { queue, id, settle } = await withDoneJob()
    expect(await settle(call(queue, String(id)))).toEqual(expected)
  })

  it('refuses every other string', async () => {
    const { queue, settle } = await withDoneJob()
    for (const text of ['', '0', ' 1', '1\n', '1.0', '1e0', '0x1', '-1', '1a', '9007199254740993'])
      await expect(settle(call(queue, text)), text).rejects.toThrow(ConfigError)
  })
})
