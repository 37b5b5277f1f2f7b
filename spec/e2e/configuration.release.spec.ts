import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import type { LogRecord } from '../../extensions/admin/monitoring/logLine.ts'
import type { Child } from '../../tools/rig/child.ts'
import { codeIn, Folder } from './folder.ts'

/** CI must have it: Debian's package is `prometheus`. */
const lacksPromtool = !process.env['CI'] && spawnSync('promtool', ['--version']).error !== undefined

function expectPromtool(args: readonly string[], input = ''): void {
  const { status, output, error } = spawnSync('promtool', args, { input })
  expect(status, String(error ?? output)).toBe(0)
}

const folder = new Folder()
const ports = await freePorts(8)
const servers: Child[] = []
const tokens = { admin: '', read: '' }

/** Replaces the ports of the docs by free ones. */
const own = (code: string): string =>
  code.replaceAll(/:([78])00([1-4])/g, (_, kind, n) => `:${ports[n - 1 + (kind === '8' ? 4 : 0)]}`)

const urlOf = (server: number): string => own(`http://127.0.0.1:800${server}`)

const start = (code: string): Child => folder.start(own(code).replace('rxraft serve', 'exec $&'))

const run = (code: string, server = 2): Promise<string> =>
  folder.run(code, { RXRAFT_TOKEN: tokens.admin, RXRAFT_SERVERS: urlOf(server) })

const get = (path: string, server = 2): Promise<Response> =>
  fetch(urlOf(server) + path, { headers: { authorization: `Bearer ${tokens.read}` } })

const logOf = (server: Child): LogRecord[] =>
  server.lines('stderr').map((line) => JSON.parse(line) as LogRecord)

/** Waits for a leader with one server to spare. */
const metricsOfLeader = (among = [1, 2, 3]): Promise<string> =>
  folder.until(async () => {
    const all = await Promise.all(among.map(async (n) => (await get('/metrics', n)).text()))
    return all.find((text) => text.includes('\nrxraft_spare_servers 1\n')) ?? false
  })

const [initial = '', joining = ''] = codeIn('reference/command-line', 'sh').filter((code) =>
  code.includes('--config'),
)

beforeAll(async () => {
  tokens.admin = await folder.run(`${codeIn('store/README', 'sh')[1]}\ncat admin.token`)
  tokens.read = await folder.run('rxraft token create --role read --access-file access.txt')
  folder.write('rxraft.toml', own(codeIn('reference/command-line', 'toml')[0]!))
  for (const [i, id] of ['a', 'b', 'c'].entries()) {
    servers.push(start(initial.replaceAll(/\ba\b/g, id).replaceAll('001', `00${i + 1}`)))
  }
  await metricsOfLeader()
}, 90_000)

afterAll(() => folder.close())

describe('a cluster from one configuration file', () => {
  it.skipIf(lacksPromtool)(
    'promtool accepts its metrics, and the alerts fire when they should',
    async () => {
      expectPromtool(['check', 'metrics'], await metricsOfLeader())
      expectPromtool(['check', 'rules', 'kv/deploy/alerts.yaml'])
      expectPromtool(['test', 'rules', 'spec/kv/deploy/alerts.test.yaml'])
    },
  )

  it('the docs list all metrics, and alerts and Grafana use no others', async () => {
    const namesIn = (text: string): Set<string> =>
      new Set(text.match(/\b(rxraft|process)_\w+?(?=(_bucket|_sum|_count)?\b)/g))
    const served = namesIn(await metricsOfLeader()).add(
      'rxraft_certificate_expiry_timestamp_seconds',
    )
    // The store has no consumers: spec/extensions/admin/consumers.slow.spec.ts shows these.
    for (const name of ['position', 'lag_commits', 'blocked']) served.add(`rxraft_consumer_${name}`)
    // Only replicas have this one: spec/extensions/replica/damage.spec.ts shows it.
    served.add('rxraft_damaged_folders')
    // Only a leader with an archive has these: spec/extensions/archive/targets.spec.ts shows them.
    for (const name of ['lag_entries', 'lag_seconds', 'interval_seconds', 'failing'])
      served.add(`rxraft_archive_${name}`)
    // Only upgraded clusters have these: spec/extensions/admin/seal.spec.ts shows them.
    served.add('rxraft_seal_corrections').add('rxraft_seal_blocking_servers')
    expect(namesIn(readFileSync('docs/reference/metrics.md', 'utf8'))).toEqual(served)
    for (const file of ['alerts.yaml', 'grafana.json']) {
      const used = [...namesIn(readFileSync(`kv/deploy/${file}`, 'utf8'))]
      expect(used.filter((name) => !served.has(name))).toEqual([])
    }
  })

  it('metrics need a token, and /debug that of an administrator', async () => {
    expect((await fetch(`${urlOf(1)}/metrics`)).status).toBe(401)
    for (const path of ['config', 'log', 'trace'])
      expect((await get(`/debug/${path}`)).status).toBe(403)
  })

  it('rxraft debug finds all servers, and gathers no secret, key or value', async () => {
    let isDone = false
    const debug = run('rxraft debug all.tgz --seconds 2').finally(() => (isDone = true))
    const headers = { authorization: `Bearer ${tokens.admin}` }
    await folder.until(async () => {
      await fetch(`${urlOf(2)}/kv/salary`, { method: 'PUT', headers, body: 'confidential' })
      return isDone
    })
    expect(await debug).toBe('wrote 15 files to all.tgz\n')
    const all = await run('tar -xzOf all.tgz')
    for (const part of ['"type":"append"', '"event":"leader-known"', '"origin":"rxraft.toml:2"']) {
      expect(all.includes(part), part).toBe(true)
    }
    const hidden = [
      await run('cat cluster.secret'),
      tokens.admin,
      'salary',
      'confidential',
      '"bytes":{',
    ]
    expect(hidden.filter((text) => all.includes(text.trim()))).toEqual([])
    await expect(run('rxraft debug all.tgz')).rejects.toThrow('all.tgz exists')
  })

  it('a new server replaces a dead one with the same file, and has all data', async () => {
    await run('rxraft put greeting hello')
    servers[0]!.process.kill('SIGKILL')
    const missing = 'rxraft debug - --seconds 1 | tar -xzOf - rxraft-debug/missing.txt'
    expect(await run(missing)).toContain(`${urlOf(1)} cannot be reached`)
    const d = start(joining)
    await folder.until(() => Promise.resolve(logOf(d).some(({ event }) => event === 'joined')))
    await folder.until(() => run('rxraft members remove a'))
    await metricsOfLeader([2, 3, 4])
    expect(await run('rxraft get greeting --stale', 4)).toBe('hello')

    const removed = start(initial)
    expect((await removed.exited).code).toBe(3)
    const last = logOf(removed).at(-1)!
    expect(last).toMatchObject({ level: 'error', server: 'a', event: 'failed' })
    expect(last.message).toContain('the cluster has removed a')
    expect(logOf(d).at(-1)!.term).toBeGreaterThan(0)
  })
})
