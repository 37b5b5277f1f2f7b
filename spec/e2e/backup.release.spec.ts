import { execFileSync } from 'node:child_process'
import { readdirSync, writeFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { BackupSummary } from 'rxraft'
import { freePorts } from '../../tools/rig/ports.ts'
import { blocksOf } from '../docs/blocks.ts'
import { exported, rxraft } from '../kv/rxraft.ts'
import { ask, containing } from '../kv/support.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { Child, startNode } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'
import { get, Writer } from './clients.ts'
import { cli, Servers, whenReady } from './servers.ts'

let servers: Servers

beforeEach(async () => {
  servers = await Servers.create(['d', 'e'])
})
afterEach(() => servers.close())

test('a backup taken under load is restored key by key, and other servers join the new cluster', async () => {
  servers.startAll()
  const leader = await servers.leader()
  const follower = [...servers.running.values()].find((it) => it !== leader)!
  const file = join(servers.data, 'keys.jsonl')
  const lines = Array.from({ length: 600 }, (_, i) => ({
    key: `ü/${i}`,
    value: Buffer.alloc(3 * i, i).toString('base64'),
    encoding: 'base64',
  }))
  writeFileSync(file, lines.map((line) => JSON.stringify(line)).join('\n'))
  expect(await rxraft('import', file, '--servers', leader.http)).toMatchObject({ code: 0 })
  const writer = new Writer('load', servers.running)
  const acknowledged = await eventually(() => writer.acknowledged.at(-1))

  const target = ['--data', join(servers.data, 'd'), '--id', 'd', '--json']
  const backup = startNode([cli, 'backup', '-', '--servers', follower.http])
  const restore = startNode([cli, 'restore', '-', ...target])
  backup.process.stdout!.pipe(restore.process.stdin!)
  const exits = await Promise.all([backup, restore].map((child) => forTest(child).exited))
  await writer.stop()
  expect(exits.map(({ code, signal }) => [code, signal])).toEqual([
    [0, null],
    [0, null],
  ])
  const { index, keys } = (JSON.parse(restore.stdout) as { backup: Required<BackupSummary> }).backup
  expect(index).toBeGreaterThanOrEqual(acknowledged.index)
  const expected = (await exported(leader.http)).filter(({ version }) => version <= index)
  expect(expected).toHaveLength(keys)
  for (const id of servers.ids) await servers.stop(id, 'SIGKILL')

  // With the old list, two empty servers would begin a second cluster.
  const mistaken = servers.start('d', { founders: ['b', 'c', 'd'] })
  await mistaken.exited
  expect(mistaken.output()).toContain('unknown-members')
  const d = servers.start('d', { founders: ['d'], args: ['--existing'] })
  await whenReady(d)
  const e = servers.start('e', { contact: d.http })
  await whenReady(e)
  expect(await exported(d.http)).toEqual(expected)
  expect(await exported(e.http)).toEqual(expected)
  expect(await rxraft('put', 'new', 'x', '--servers', e.http)).toMatchObject({ code: 0 })
})

test('promote refuses while the active server can be reached, and then makes the passive one lead', async () => {
  const a = servers.start('a', { founders: ['a'] })
  await whenReady(a)
  await ask(a.http, '/kv/greeting', { method: 'PUT', body: 'hello' })
  const b = servers.start('b', { contact: a.http, args: ['--learner'] })
  await whenReady(b)
  await ask(b.http, '/snapshot', { method: 'POST' })
  const expectRefusal = async (reason: string, ...args: string[]): Promise<void> => {
    expect(await rxraft('promote', '--data', ...args)).toMatchObject({
      code: 1,
      err: containing(reason),
    })
    expect(readdirSync(args[0]!)).not.toContain('lost-cluster')
  }

  a.process.kill('SIGSTOP')
  await expectRefusal('the active server a can be reached', b.data, '--unsafe')
  await servers.stop('a', 'SIGKILL')
  await expectRefusal('b is running', b.data, '--unsafe')
  await servers.stop('b', 'SIGKILL')
  await expectRefusal('a is the active server', a.data, '--unsafe')
  await expectRefusal('add --unsafe', b.data)

  expect(await rxraft('promote', '--data', b.data, '--unsafe')).toMatchObject({
    code: 0,
    out: containing(`--cluster 'rxraft.2' --member '${servers.memberOf('b')}'`),
  })
  expect((await rxraft('promote', '--data', b.data, '--unsafe')).err).toContain('its log names b.')
  await whenReady(servers.start('b', { founders: ['b'], args: ['--cluster', 'rxraft.2'] }))
  expect(await get(b, 'greeting')).toBe('hello')
  expect(await rxraft('put', 'new', 'x', '--servers', b.http)).toMatchObject({ code: 0 })
})

test('the commands of the pages on backups work as they are written', async () => {
  const a = servers.start('a', { founders: ['a'] })
  await whenReady(a)
  await ask(a.http, '/kv/greeting', { method: 'PUT', body: 'hello' })
  const [peer, http] = await freePorts(2)
  const shell = { cwd: servers.data, env: { ...process.env, RXRAFT_SERVERS: a.http } }
  const store = 'docs/store/operating.md'
  const [section] = /^## Back up[^]*?^## /m.exec(readFileSync(store, 'utf8'))!
  const blocks = [...blocksOf('docs/operate/backups.md'), ...blocksOf(store, section)]
  // spec/release/archive.spec.ts runs the commands that need a bucket.
  for (const { code } of blocks.filter(
    (it) => it.language === 'sh' && !it.code.includes('s3://'),
  )) {
    const script = code
      .replaceAll(/:([78])101/g, (_, kind) => `:${kind === '7' ? peer : http}`)
      .replaceAll(/^rxraft/gm, `'${process.execPath}' '${cli}'`)
    if (code.startsWith('rxraft serve')) {
      forTest(new Child('sh', ['-c', `exec ${script}`], shell))
      await whenReady({ id: 't', http: `http://127.0.0.1:${http}` })
    } else execFileSync('sh', ['-ec', script], { ...shell, stdio: 'pipe' })
  }
})
