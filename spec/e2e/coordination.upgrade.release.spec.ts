import { connect } from 'rxraft/client'
import { coordinate } from 'rxraft/coordination'
import { firstValueFrom, of } from 'rxjs'
import { expect, it, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { rxraft } from '../kv/rxraft.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { released } from '../../tools/rig/released.ts'
import { Servers, statusOf } from './servers.ts'

it('coordination waits until no member runs the first release, and then ignores such a server', async () => {
  const program = await released('kv/cli.ts')
  const servers = await Servers.create()
  onTestFinished(() => servers.close())
  const urls = servers.ids.map((id) => servers.start(id, { program }).http)
  const at = (id: string) => servers.running.get(id)!
  const cli = (id: string, ...args: string[]) => rxraft(...args, '--servers', at(id).http)
  const put = (value: string) =>
    eventually(async () => (await cli('a', 'put', 'key', value)).code === 0)
  const has = (id: string, value: string) =>
    eventually(
      async () => (await cli(id, 'get', 'key', '--stale')).out === value,
      `${value} at ${id}`,
    )
  await put('old')
  expect((await cli('a', 'queues')).err).toContain('the server runs version 0.1')

  const client = connect({
    cluster: 'rxraft',
    servers: urls.map((url) => `${url.replace('http', 'ws')}/clients`),
    WebSocket,
  })
  onTestFinished(() => client.close())
  const mails = coordinate(client, { timeout: 300, sessionTimeout: 30_000 }).queue<string>('mails')
  const add = (value: string) => mails.add(value, { once: value }).then(() => 'added', String)
  const addSays = (value: string, text: string) =>
    eventually(async () => (await add(value)).includes(text), text)
  await addSays('refused', '0.2 or later on every member')

  await Promise.all(servers.ids.map((id) => servers.stop(id, 'SIGTERM')))
  for (const id of 'ab') servers.start(id)
  await has('a', 'old')
  await addSays('refused', 'has not heard from c: start or remove c')

  // With these timeouts the old server does not become the leader.
  const old = { program, args: ['--election-timeout=60000-90000'] }
  servers.start('c', old)
  await addSays('refused', 'version 0.1 runs on c: upgrade c')
  expect((await cli('a', 'jobs', 'remove', 'mails', '1')).err).toContain('has no job 1')
  await put('mixed')
  await has('c', 'mixed')

  await servers.stop('c', 'SIGTERM')
  servers.start('c')
  await addSays('first', 'added')

  await servers.stop('c', 'SIGKILL')
  servers.start('c', old)
  await eventually(async () => (await servers.leader()).output().includes('c runs version 0.1'))
  await put('without c')
  expect((await statusOf(at('c')))!.commitIndex).toBeLessThan(
    (await statusOf(await servers.leader()))!.commitIndex,
  )
  await servers.stop('c', 'SIGKILL')

  // Once coordination is in use, a majority is enough, even after a restart from snapshots.
  await Promise.all(['a', 'b'].map((id) => servers.stop(id, 'SIGTERM')))
  for (const id of 'ab') servers.start(id)
  await addSays('second', 'added')
  expect(await firstValueFrom(mails.work(() => of('sent')))).toMatchObject({
    id: 1,
    value: 'first',
  })
}, 90_000)
