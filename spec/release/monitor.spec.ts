// Runs examples/monitor by the commands of its README, on free ports and behind nginx.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { firstValueFrom } from 'rxjs'
import { connect } from 'rxraft/client'
import { afterAll, expect, it, onTestFinished } from 'vitest'
import { Child } from '../../tools/rig/child.ts'
import { Processes } from '../../tools/rig/processes.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { lacksBrowser, shows, useBrowser } from '../e2e/browser/dashboard.ts'
import { execute, node } from '../e2e/npm.ts'
import { httpServer, portOf } from '../e2e/recipes/support.ts'
import { forTest } from '../support/forTest.ts'
import { packed } from '../support/packed.ts'
import { removeDirectory } from '../support/removeDirectory.ts'
import { nginxOfGuide } from './reactGuide.ts'

const readme = readFileSync('examples/monitor/README.md', 'utf8')
const [INSTALL, CONFIGURE, START] = [...readme.matchAll(/```sh\n(.*?)```/gs)].map((it) => it[1]!)
const ALL = [1, 2, 3]
const MARKUP = '<b>shop</b>'

const open = useBrowser()
const root = mkdtempSync(join(tmpdir(), 'rxraft-monitor-'))
afterAll(() => removeDirectory(root))

async function shell(cwd: string, script: string, variables = {}): Promise<string> {
  const env = { ...process.env, ...variables }
  return (await execute('bash', ['-ec', script], { cwd, env })).stdout
}

async function installed(): Promise<string> {
  const folder = mkdtempSync(join(root, 'app-'))
  const project = `npm init -y && npm install ${(await packed()).path} rxjs@7`
  await shell(folder, `${project}\n${INSTALL}`, {
    NODE_EXTRA_CA_CERTS: process.env['REGISTRY_CA_CERTS'],
    npm_config_prefer_offline: 'true',
    npm_config_audit: 'false',
  })
  return folder
}

/** A site that records its checks. */
async function startTarget() {
  const checks: { path: string; due: number }[] = []
  const server = httpServer(({ url, headers }, response) => {
    checks.push({ path: url!, due: Date.parse(String(headers['x-check-due'])) })
    if (url === '/moved') response.writeHead(302, { location: '/followed' })
    if (url !== '/silent') response.end()
  })
  const duesOf = (path: string) => checks.filter((it) => it.path === path).map((it) => it.due)
  async function nextCheck(path: string): Promise<void> {
    const now = Date.now()
    await eventually(() => duesOf(path).some((due) => due > now), `a check of ${path}`)
  }
  const repeats = () =>
    checks.map(({ path, due }) => `${path} ${due}`).filter((it, i, all) => all.indexOf(it) < i)
  return { origin: `http://127.0.0.1:${await portOf(server)}`, duesOf, nextCheck, repeats }
}

async function startServers(cwd: string, target: string) {
  const ports = await freePorts(6)
  const data = mkdtempSync(join(root, 'data-'))
  const relocated = (text: string) =>
    text
      .replace(/([37])50([123])/g, (_, kind, n) => `${ports[n - 1 + (kind === '7' ? 3 : 0)]}`)
      .replace('DATA=data', `DATA=${data}`)
  const variables = await shell(
    cwd,
    `${relocated(CONFIGURE!)}node -p 'JSON.stringify(process.env)'`,
  )
  const env = JSON.parse(variables) as Record<string, string>
  env['TARGETS'] = target
  const processes = new Processes()
  const host = (n: number) => `127.0.0.1:${ports[n - 1]}`
  const headers = { authorization: `Bearer ${env['RXRAFT_TOKEN']}` }
  const admin = (n: number, path: string) => fetch(`http://${host(n)}/raft${path}`, { headers })
  const ask = async <T>(n: number, path: string) => (await (await admin(n, path)).json()) as T

  async function start(n: number): Promise<void> {
    const command = relocated(/DATA=.*(?=&)/.exec(START!)![0].replaceAll('$n', `${n}`))
    const child = forTest(new Child('bash', ['-c', `exec env ${command}`], { cwd, env }))
    processes.add(host(n), child)
    const isReady = async () => (await admin(n, '/readyz').catch(() => undefined))?.ok
    await child.until(isReady, `server ${n}`)
  }

  async function findLeader(): Promise<number | undefined> {
    const statuses = await Promise.all(ALL.map((n) => ask<{ role: string }>(n, '/status')))
    return ALL.find((n) => statuses[n - 1]!.role === 'leader')
  }

  await Promise.all(ALL.map(start))
  env['BOOTSTRAP_UNTIL'] = new Date().toJSON()
  const { origin } = await nginxOfGuide(host)

  function clientOf(token: string) {
    const client = connect({ servers: [`${origin}/clients`], cluster: 'monitor', token })
    onTestFinished(() => client.close())
    return client
  }

  return {
    origin,
    clientOf,
    data,
    env,
    host,
    start,
    stop: (n: number, signal: NodeJS.Signals) => processes.end(host(n), signal),
    leader: () => eventually(findLeader, 'a leader'),
    pageOf: (user: string, at = origin) => open(`${at}/#${env[user.toUpperCase()]}`),
    rxraft: (args: string) =>
      shell(cwd, `node_modules/.bin/rxraft ${args}`, {
        ...env,
        RXRAFT_SERVERS: `http://${host(1)}/raft`,
      }),
  }
}

async function save(page: Page, name: string, url: string): Promise<void> {
  await page.getByLabel('Name').fill(name)
  await page.getByLabel('URL').fill(url)
  await page.getByLabel('Seconds').fill('1')
  await page.getByText('Add or change').click()
}

async function remove(page: Page, name: string): Promise<void> {
  await page.getByLabel('Name').fill(name)
  await page.getByText('Delete').click()
}

/** Waits until the page lists exactly these names, each with its status. */
const lists = (page: Page, statuses: Record<string, string>) =>
  expect
    .poll(() => page.locator('td:nth-child(1), td:nth-child(4)').allTextContents(), {
      interval: 100,
    })
    .toEqual(Object.entries(statuses).flat())

const LEFTOVERS = `
import { coordinate } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { machine } from './machine.ts'
const node = await replica({ machine, directory: 'copy', cluster: 'copy' })
const checks = coordinate(node).queue('checks')
const jobs = ['waiting', 'delayed', 'running', 'done', 'failed'].map((state) => checks.jobs(state))
console.log(JSON.stringify((await Promise.all([checks.schedules(), ...jobs])).flat()))
await node.leave()
`

it('the monitor has fewer than 145 lines', async () => {
  expect(Number(await shell('examples/monitor', 'cat *.ts *.js *.html | wc -l'))).toBeLessThan(145)
})

it.skipIf(lacksBrowser)(
  'from a clone, the monitor keeps users to their own list and the allowed hosts',
  async () => {
    const target = await startTarget()
    const { env, host, pageOf, clientOf } = await startServers('examples/monitor', target.origin)
    const page = await pageOf('ann', `http://${host(1)}`)
    for (const name of ['silent', 'moved']) await save(page, name, `${target.origin}/${name}`)
    await save(page, MARKUP, target.origin)
    await lists(page, { [MARKUP]: 'up', moved: 'down (302)', silent: 'down (no answer)' })
    expect(target.duesOf('/followed')).toEqual([])
    await save(page, 'unlisted', `http://${host(1)}`)
    await shows(page, 'this host is not allowed')

    const bob = clientOf(env['BOB']!)
    const own = { type: 'save', user: 'bob', name: 'moved', url: target.origin, seconds: 86_400 }
    await bob.apply({ ...own, user: 'ann' })
    expect(await firstValueFrom(bob.liveQuery({ type: 'list', user: 'ann' }))).toMatchObject([
      ['bob/moved', { user: 'bob' }],
    ])
    await bob.apply({ ...own, user: 'ann', type: 'delete' })
    expect(await bob.read({ type: 'list' })).toEqual([])
    expect(await clientOf(env['ANN']!).read({ type: 'list' })).toHaveLength(3)
    const refusals = await Promise.allSettled([
      firstValueFrom(bob.commits(1)),
      bob.apply({ ...own, type: 'record', due: new Date(), status: 'up' }),
      bob.apply([
        'coordination',
        { type: 'deleteSchedule', name: 'checks', schedule: 'ann/moved' },
      ]),
    ])
    expect(refusals).toMatchObject(refusals.map(() => ({ reason: { name: 'InvalidRequest' } })))
    await expect(clientOf('wrong').apply(own)).rejects.toThrow('log in first')
    await expect(bob.apply({ ...own, seconds: 0 })).rejects.toThrow('seconds')
    const saves = Array.from({ length: 21 }, (_, i) => bob.apply({ ...own, name: `${i}` }))
    expect((await Promise.all(saves)).filter(Boolean)).toEqual(['you can have at most 20 monitors'])
  },
)

it.skipIf(lacksBrowser)(
  'from the package, the monitor survives kill -9 of the leader, a rolling deploy and a restore',
  async () => {
    const [app, target] = await Promise.all([installed(), startTarget()])
    const { data, start, stop, leader, pageOf, rxraft } = await startServers(app, target.origin)
    // These pages stay open to the end, without a reload.
    const [ann, bob] = await Promise.all([pageOf('ann'), pageOf('bob')])
    await save(ann, 'shop', `${target.origin}/shop`)
    await save(bob, 'blog', `${target.origin}/blog`)
    await lists(ann, { shop: 'up' })
    await lists(bob, { blog: 'up' })

    // The crash comes while a check is under way.
    await save(bob, 'slow', `${target.origin}/silent`)
    await target.nextCheck('/silent')
    const killed = await leader()
    await stop(killed, 'SIGKILL')
    await save(ann, 'shop', `${target.origin}/moved`)
    await lists(ann, { shop: 'down (302)' })
    await Promise.all([start(killed), target.nextCheck('/silent')])
    await remove(bob, 'slow')

    const program = join(app, 'server.ts')
    writeFileSync(program, readFileSync(program, 'utf8').replace("'up'", "'online'"))
    for (const n of ALL) {
      expect(await stop(n, 'SIGTERM')).toEqual({ code: 0, signal: null })
      await Promise.all([start(n), target.nextCheck('/blog')])
    }
    await lists(bob, { blog: 'online' })
    expect(Math.max(...target.duesOf('/shop'))).toBeLessThan(Math.min(...target.duesOf('/moved')))

    await rxraft('backup before.backup')
    await remove(bob, 'blog')
    await save(bob, 'later', `${target.origin}/later`)
    await lists(bob, { later: 'online' })
    await Promise.all(ALL.map((n) => stop(n, 'SIGKILL')))
    expect(target.repeats()).toEqual([])
    rmSync(data, { recursive: true })
    await rxraft(`restore before.backup --data ${data}/1`)
    await Promise.all(ALL.map(start))
    await target.nextCheck('/blog')
    await lists(bob, { blog: 'online' })
    await lists(ann, { shop: 'down (302)' })

    await Promise.all([remove(ann, 'shop'), remove(bob, 'blog')])
    await Promise.all([lists(ann, {}), lists(bob, {})])
    await rxraft('backup after.backup')
    await rxraft('restore after.backup --data copy --cluster copy')
    writeFileSync(join(app, 'leftovers.js'), LEFTOVERS)
    expect(await node(app, '--import', 'tsx', 'leftovers.js')).toBe('[]\n')
  },
)

/** A repeated `save` leaves no trace, so this row counts the saves, and lists those out of turn. */
const WITH_HISTORY = `rows.with(key, (({ count = 0, outOfTurn = [] } = {}) => ({
  ...row,
  count: count + 1,
  outOfTurn: seconds === count + 1 ? outOfTurn : [...outOfTurn, seconds],
}))(rows.get(key)))`

/** Submits the form with ever higher `seconds`, at most five ahead of the list, so that a busy host keeps up. */
const KEEP_SAVING = `{
  const [form, output] = document.querySelectorAll('form, output')
  globalThis.saving = { count: 1, errors: [] }
  new MutationObserver((changes) =>
    saving.errors.push(...changes.flatMap((it) => [...it.addedNodes].map((text) => text.data))),
  ).observe(output, { childList: true })
  saving.timer = setInterval(() => {
    const shown = parseInt(document.querySelector('td:nth-child(3)')?.textContent ?? 0)
    if (saving.count - shown >= 5) return
    form.seconds.value = ++saving.count
    form.querySelector('button').click()
  }, 20)
}`

it.skipIf(lacksBrowser)(
  'behind nginx, the monitor loses no write and doubles none in a rolling deploy',
  async () => {
    const [app, target] = await Promise.all([installed(), startTarget()])
    const file = join(app, 'machine.ts')
    writeFileSync(file, readFileSync(file, 'utf8').replace('rows.with(key, row)', WITH_HISTORY))
    const { env, origin, start, stop, pageOf, clientOf } = await startServers(app, target.origin)
    const page = await pageOf('ann')
    await save(page, 'shop', target.origin)
    await lists(page, { shop: 'up' })
    const reconnects = new Set<string>()
    page.on('websocket', (socket) => reconnects.add(socket.url()))
    async function catchUp(): Promise<number> {
      const count = await page.evaluate<number>('saving.count')
      const shown = async () => parseInt(await page.locator('td:nth-child(3)').innerText())
      await expect.poll(shown, { interval: 100 }).toBeGreaterThanOrEqual(count)
      return count
    }

    await page.evaluate(KEEP_SAVING)
    // A graceful shutdown answers its calls. The second round also loses answers.
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      for (const n of ALL) {
        expect((await stop(n, signal)).code).toBe(signal === 'SIGTERM' ? 0 : null)
        await start(n)
        await catchUp()
      }
    }
    await page.evaluate('clearInterval(saving.timer)')

    const count = await catchUp()
    expect(await page.evaluate('saving.errors')).toEqual([])
    expect(await clientOf(env['ANN']!).read({ type: 'list' })).toMatchObject([
      ['ann/shop', { count, outOfTurn: [] }],
    ])
    expect([...reconnects]).toEqual([`${origin.replace('http', 'ws')}/clients`])
  },
)
