import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { firstValueFrom } from 'rxjs'
import type { ServerError } from 'rxraft/client'
import { expect } from 'vitest'
import { copy, got, gotError, outcomeOf, type Remedy } from '../remedy.ts'
import { headline, refusal, Stores, success, typed } from '../stores.ts'
import { storeClient } from './clients.ts'

/** Makes `a` the only member of the cluster `shop-2`, and lets two new servers join. */
async function recover(stores: Stores): Promise<void> {
  await stores.stop('abc')
  await typed(`inspect ${stores.data('a')}`)
  const line = `recover --data ${stores.data('a')} --unsafe-new-cluster shop-2`
  expect(await typed(line)).toContain('Nothing was changed')
  await typed(`${line} --yes`)
  await stores.start('a', `${stores.members('a')} --cluster shop-2`)
  await stores.join('de', 'a', '--cluster shop-2')
  await stores.haveKey('ade')
}

export const recovery: Remedy[] = [
  {
    title: 'a cluster that lost two disks continues from the survivor',
    advice: {
      'headline No majority': 'Start b or c again',
      'trouble half or more lost their disks': 'recover one survivor',
      'trouble A lost quorum': ['rxraft inspect', '--unsafe-new-cluster shop-2 --yes', 'new ids'],
    },
    async follow() {
      const stores = await Stores.of('abc')
      await stores.empty('bc')
      await headline(stores.servers('a'), 'No majority')
      await recover(stores)
    },
  },
  {
    title: 'the only server with data is recovered after the emptied ones began a new cluster',
    advice: {
      'error outside-cluster':
        'stop the other servers, empty their directories, and see "A lost quorum"',
      'trouble the only server with data stops': 'Stop all, and [recover]',
    },
    async follow() {
      const stores = await Stores.of('abc')
      await stores.stop('a')
      await stores.empty('bc')
      await stores.start('bc')
      await stores.write('b', 'new')
      await stores.start('a')
      await stores.ends('a', 1, 'outside-cluster')
      await stores.empty('bc')
      await recover(stores)
    },
  },
  {
    title: 'a recovered copy of a directory answers reads, and the cluster goes on later',
    advice: {
      'trouble Read without a majority': ['cp -r data/a look', '--unsafe-new-cluster look --yes'],
    },
    async follow() {
      const stores = await Stores.of('ab')
      await stores.stop('ab')
      const look = stores.data('e')
      cpSync(stores.data('a'), look, { recursive: true })
      await typed(`recover --data ${look} --unsafe-new-cluster look --yes`)
      await stores.start('e', `--id a --cluster look --member a=${stores.address('e')}`)
      await success(stores.request('e', '/readyz'))
      expect(await typed(`get x ${stores.servers('e')}`)).toContain('kept')
      await stores.start('ab')
      await stores.haveKey('ab')
    },
  },
  {
    title: 'the passive of two hosts starts with the options that `promote` prints',
    advice: {
      'trouble Two hosts: active and passive': [
        'rxraft promote --unsafe --data',
        'Start it with the options that the command prints',
      ],
    },
    async follow() {
      const stores = await Stores.of('a')
      await stores.join('b', 'a', '--learner')
      await stores.haveKey('b')
      await stores.stop('ab')
      const printed = await typed(`promote --unsafe --data ${stores.data('b')}`)
      await stores.start('b', copy(/^ +(--cluster .*)/m, printed).replaceAll("'", ''))
      await stores.join('c', 'b', '--learner --cluster rxraft.2')
      await stores.haveKey('bc')
    },
  },
  {
    title: 'a backup brings back a deleted key on new disks',
    advice: {
      'trouble data was deleted by mistake': 'Restore a backup',
      'trouble all disks are lost': 'restore a backup',
    },
    async follow() {
      const stores = await Stores.of('ab')
      const backup = join(stores.root, 'shop.backup')
      await typed(`backup ${backup} ${stores.servers('ab')}`)
      await typed(`delete x ${stores.servers('ab')}`)
      await stores.empty('ab')
      const all = `--members a,b --at ${new Date().toISOString()}`
      for (const id of 'ab')
        await typed(`restore ${backup} --data ${stores.data(id)} --id ${id} ${all}`)
      await stores.start('ab')
      await stores.haveKey('ab')
    },
  },
  {
    title: 'replicas that lost two disks continue from the survivor that they name',
    advice: {
      'waiting no-quorum': 'run `rxraft recover` on a',
      'trouble A lost quorum': 'Replicas join by themselves',
    },
    async follow() {
      const stores = await Stores.open()
      const flags = stores.discover('abc')
      await stores.start('abc', flags)
      await stores.write('a')
      await stores.haveKey('abc')
      await stores.empty('bc')
      await stores.start('bc')
      await stores.waits('a', 'no-quorum', 'rxraft recover')
      await stores.stop('abc')
      await typed(`recover --data ${stores.data('a')} --unsafe-new-cluster shop-2 --yes`)
      await stores.empty('bc')
      await stores.start('abc', `${flags} --cluster shop-2 --bootstrap false`)
      await stores.haveKey('abc')
    },
  },
  {
    title: 'a server at its limit takes puts with a higher limit, and after deletes',
    advice: {
      'http over-limit': 'delete keys, or raise the limit',
      'notice over-limit': 'until you delete keys or raise the limit',
      'error over-limit': 'delete keys, or raise the limit',
      'error failed': 'Look up `kind` on this page',
      'headline Limit reached': ['--max-disk', 'Delete keys, or raise the limit'],
      'trouble puts fail': 'Delete keys, or [raise the limit]',
    },
    async follow() {
      const stores = await Stores.open()
      const flags = `${stores.members('a')} --clients ${stores.peer('e')} --snapshot-tail 65536`
      // `--max-disk` begins at 64 MB, which would take long to fill.
      const limit = (megabytes: number) => stores.start('a', flags, { maxDisk: megabytes * 1e6 })
      const value = Buffer.alloc(250_000)
      await limit(64)
      for (let i = 0; i < 16; i++) await success(stores.put('a', `/kv/${i}`, {}, value))
      await limit(4)
      await stores.logs('a', 'over-limit')
      await refusal('over-limit', stores.put('a'))
      await headline(stores.servers('a'), 'Limit reached')
      const refused = await outcomeOf(() =>
        firstValueFrom(storeClient(stores.peer('e')).put('x', '')),
      )
      const { kind, message } = gotError<ServerError>('failed', refused)
      got(`error ${kind}`, message)
      await limit(64)
      await stores.write('a')
      await limit(4)
      await refusal('over-limit', stores.put('a'))
      for (let i = 0; i < 8; i++)
        await success(stores.request('a', `/kv/${i}`, { method: 'DELETE' }))
      await stores.haveKey('a')
    },
  },
]
