import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { Transport } from 'rxraft'
import { transportLaws } from 'rxraft/testing'
import { afterAll, describe, expect, it } from 'vitest'
import { Daemon } from '../../tools/rig/daemon.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePort } from '../../tools/rig/ports.ts'
import { blocksOf } from '../docs/blocks.ts'
import { running } from '../docs/remedies/servers.ts'
import { folderWith, remove, typeErrors } from '../docs/run.ts'
import { emptyApplication } from '../e2e/installed.ts'
import { npm } from '../e2e/npm.ts'

if (spawnSync('redis-server', ['--version']).status !== 0)
  throw new Error('Redis is not installed (Debian: redis-server)')

const root = mkdtempSync(join(tmpdir(), 'rxraft-redis-'))
const tools = emptyApplication(join(root, 'tools'))
await npm(tools, 'install', '--ignore-scripts', 'ioredis@5.11.1')

const block = blocksOf('docs/reference/adapters.md').find((it) => it.code.includes("'ioredis'"))!
const library = JSON.stringify(join(tools, 'node_modules/ioredis/built/index.js'))
const code = block.code.replace("'ioredis'", library)
const folder = folderWith(code)
const { redis } = (await import(pathToFileURL(join(folder, 'block.js')).href)) as {
  redis: (url: string, cluster: string, id: string) => Transport
}

const port = await freePort()
const url = `redis://127.0.0.1:${port}`

async function startRedis(): Promise<Daemon> {
  const log = join(root, 'redis.log')
  writeFileSync(log, '')
  const args = ['--bind', '127.0.0.1', '--port', String(port), '--dir', root, '--save', '']
  const daemon = new Daemon('redis-server', args, log)
  await eventually(() => readFileSync(log, 'utf8').includes('Ready to accept'), 'Redis to listen')
  return daemon
}

let server = await startRedis()
afterAll(async () => {
  await server.end('SIGINT')
  ;[root, folder].forEach(remove)
})

describe("the reference's transport over Redis", () => {
  transportLaws(it, () => (id) => redis(url, 'test', id))

  it('compiles', () => expect(typeErrors([{ ...block, code }])).toEqual([]))

  it('connects a cluster, which goes on after a restart of Redis', async () => {
    const s = await running('abc', (id) => ({ transport: redis(url, 'sums', id) }), true)
    await server.end('SIGINT')
    await s.logs('a', 'redis-failed')
    server = await startRedis()
    await s.have(1)
  })
})
