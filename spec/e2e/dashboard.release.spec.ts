import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Page } from 'playwright-core'
import { connect } from 'rxraft/kv'
import { describe, expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'
import { lacksBrowser, openRow, shows, useBrowser } from './browser/dashboard.ts'
import { released } from '../../tools/rig/released.ts'
import { rxraft, Servers, type Server } from './servers.ts'

const program = fileURLToPath(new URL('browser/faultyDisk.js', import.meta.url))

/** Small log files are created faster. */
const args = ['--segment', '1048576']

const HEALTHY = 'Healthy. One server to spare.'

async function createServers(): Promise<Servers> {
  const servers = await Servers.create()
  onTestFinished(async () => servers.close())
  return servers
}

const headline = async (page: Page, text: string): Promise<void> =>
  page.locator('h1', { hasText: text }).waitFor()

const put = async ({ http }: Server, key: string, init: RequestInit = {}): Promise<number> =>
  fetch(`${http}/kv/${encodeURIComponent(key)}`, { method: 'PUT', body: 'x', ...init }).then(
    ({ status }) => status,
    () => 0,
  )

describe.skipIf(lacksBrowser)('the dashboard', () => {
  const open = useBrowser()

  it('counts clients and refusals, also beside a server of 0.9', async () => {
    const servers = await createServers()
    const a = servers.start('a', { args })
    servers.start('c', { args, program: await released('kv/cli.ts') })
    // Two new servers would begin at a level that 0.9 lacks.
    await servers.leader()
    const b = servers.start('b', { args })
    await servers.leader()
    const clients = [a, b].map(({ http }) => connect({ servers: [`${http}/clients`] }))
    const stranger = connect({ servers: [`${a.http}/clients`], cluster: 'bank' })
    onTestFinished(() => [...clients, stranger].forEach((it) => it.close()))
    const page = await open(`${b.http}/ui/`)
    await shows(page, /^2 client connections$/)
    await shows(page, /^\d+ refused connection/)
    await openRow(page, 'a')
    await shows(page, /^login: \d+$/)
  })

  it('follows a cluster through failing disks and the loss of each server, its own first', async () => {
    const servers = await createServers()
    const all = servers.ids.map((id) => servers.start(id, { args, program }))
    const first = await servers.leader()
    const [second, last] = all.filter((server) => server !== first) as [Server, Server]
    const page = await open(`${first.http}/ui/`)
    await headline(page, HEALTHY)
    await eventually(async () => (await page.title()) === 'rxraft: healthy, 1 to spare')
    await eventually(async () => (await put(first, '<b>greeting</b>')) === 200)
    for (const text of ['<b>greeting</b>', /^A write takes \d/, /^1 key$/]) await shows(page, text)

    await page.getByLabel('Details of a').press('Enter')
    await shows(page, all[0]!.http.replace('http://', ''))
    await page.keyboard.press('Escape')
    await page.getByText('Last answer').waitFor({ state: 'detached' })

    writeFileSync(`${last.data}.stalled`, '')
    void put(first, 'late')
    await shows(page, /^\d+ entr(y|ies) to go/)
    rmSync(`${last.data}.stalled`)
    await shows(page, `${last.id} is in step again`)

    for (const { data } of all) writeFileSync(`${data}.full`, '')
    void put(first, 'more')
    await headline(page, 'Disks full. Writes are refused.')
    for (const { data } of all) rmSync(`${data}.full`)
    await headline(page, HEALTHY)

    await servers.stop(first.id, 'SIGKILL')
    await headline(page, 'Working. No server to spare.')
    await shows(page, `${first.id} has been down`)
    await servers.stop(second.id, 'SIGTERM')
    await headline(page, 'No majority. Writes are refused.')
    await shows(page, `Served by ${last.id}. You are an admin.`)
    await shows(page, `${second.id} was stopped`)
    await page.setViewportSize({ width: 320, height: 640 })
    await eventually(
      async () => (await page.evaluate('document.documentElement.scrollWidth')) === 320,
    )

    await servers.stop(last.id, 'SIGKILL')
    await headline(page, 'No server answers.')
    await page.locator('[aria-live=assertive]:not(:empty)').waitFor()
  })

  it('shows servers of 0.9, and who failed before anybody looked', async () => {
    const servers = await createServers()
    const old = await released('kv/cli.ts')
    const a = servers.start('a', { args })
    for (const id of ['b', 'c']) servers.start(id, { args, program: old })
    await servers.leader()
    const page = await open(`${a.http}/ui`)
    await headline(page, HEALTHY)
    await page.getByLabel('Details of b').click()
    await shows(page, '0.9.0')
    await page.goto('about:blank')
    await servers.stop('b', 'SIGKILL')
    await page.goto(`${a.http}/ui`)
    await shows(page, 'b has been down')
  })

  it('asks for a token, hides keys outside its prefix, and shows a limit that is reached', async () => {
    const servers = await createServers()
    const access = ['--access-file', join(servers.data, 'access')]
    const create = async (...more: string[]) =>
      /rxraft_[\w-]+/.exec((await rxraft('token', 'create', ...access, ...more)).output)![0]
    const reader = await create('--role', 'read', '--prefix', 'shop/')
    const headers = { authorization: `Bearer ${await create('--role', 'write')}` }
    const a = servers.start('a', {
      founders: ['a'],
      args: [...args, ...access, '--max-disk', '64MB'],
    })
    await eventually(async () => (await put(a, 'payroll', { headers })) === 200)
    const page = await open(`${a.http}/ui`, { reducedMotion: 'no-preference' })
    const signIn = async (token: string): Promise<void> => {
      await page.getByLabel('Paste your token').fill(token)
      await page.keyboard.press('Enter')
    }
    await signIn('wrong')
    await shows(page, 'unknown or revoked token')
    await signIn(` ${reader} `)
    await headline(page, 'Healthy. This is the only server.')
    await shows(page, /^[1-9] in the last minute/)
    expect(await page.content()).not.toContain('payroll')
    await eventually(async () => page.evaluate<boolean>('document.getAnimations().length > 0'))
    await page.emulateMedia({ reducedMotion: 'reduce' })

    const body = new Uint8Array(1_000_000)
    let count = 0
    await eventually(
      async () => (await put(a, `big/${count++}`, { headers, body })) === 507,
      'the limit',
      { within: 60_000 },
    )
    await shows(page, 'a has reached --max-disk.')
    await page.getByText('Sign out').click()
    await headline(page, 'Sign in.')
  })
})
