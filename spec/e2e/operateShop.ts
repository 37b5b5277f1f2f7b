import { execFile } from 'node:child_process'
import { mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Page } from 'playwright-core'
import { expect, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { startNode } from '../../tools/rig/child.ts'
import { isReady, Processes } from '../../tools/rig/processes.ts'
import { openRow, shows } from './browser/dashboard.ts'

const IDS = ['a', 'b', 'c']
const TOKEN = 'the-token-of-this-shop'

/** Runs `application/shop.js` three times in `app`, backs it up under load, loses all disks, and restores it. */
export async function operateShop(app: string, kind: string, open: (url: string) => Promise<Page>) {
  const { urls, start, loseDisks, rxraft } = await createShop(app, kind)
  await start()
  const page = await open(`${urls[0]}/raft`)
  await page.getByLabel('Paste your token').fill(TOKEN)
  await page.keyboard.press('Enter')
  await shows(page, 'One server to spare.')
  await openRow(page, 'c')
  await shows(page, 'Event loop')

  const add = async (n: number) =>
    expect((await fetch(`${urls[n % 3]}/items/${n}`, { method: 'POST' })).status).toBe(200)
  let acked = 0
  while (acked < 20) await add(acked++)
  if (kind === 'coordination') {
    await page.getByRole('link', { name: 'Jobs', exact: true }).click()
    await shows(page, 'orders')
  } else expect(await page.locator('nav a').allInnerTexts()).toEqual(['Cluster'])
  await page.goto('about:blank')

  let isSaved = false
  const load = async () => {
    while (!isSaved) await add(acked++)
  }
  await Promise.all([load(), rxraft(`backup ${kind}.backup`).finally(() => (isSaved = true))])

  await loseDisks()
  const same = `--members a,b,c --at ${new Date().toISOString()}`
  await Promise.all(
    IDS.map((id) => rxraft(`restore ${kind}.backup --data ${kind}/${id} --id ${id} ${same}`)),
  )
  await start()

  const read = async (url: string) => (await (await fetch(`${url}/items`)).json()) as number[]
  const { length } = await read(urls[0]!)
  expect(length).toBeGreaterThanOrEqual(20)
  expect(length).toBeLessThanOrEqual(acked)
  await add(length)
  for (const url of urls) expect(await read(url)).toEqual([...Array(length + 1).keys()])
  expect((await rxraft('compare')).stdout).toMatch(/^equal at index \d+: a, b, c/)
}

async function createShop(cwd: string, kind: string) {
  const ports = await freePorts(6)
  const urls = IDS.map((_, i) => `http://127.0.0.1:${ports[i]}`)
  const peers = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[3 + i]}`]))
  const env = { ...process.env, RXRAFT_TOKEN: TOKEN, RXRAFT_SERVERS: `${urls[1]}/raft` }
  const processes = new Processes()
  const startOne = async (id: string, i: number) => {
    mkdirSync(join(cwd, kind), { recursive: true })
    const settings = JSON.stringify({ kind, id, peers, port: ports[i], data: `${kind}/${id}` })
    const child = processes.add(id, startNode(['shop.js', settings], { cwd, env }))
    await child.until(() => isReady(`${urls[i]}/raft`), `${id} to be ready`)
  }
  const loseDisks = async () => {
    await processes.killAll()
    rmSync(join(cwd, kind), { recursive: true, force: true, maxRetries: 5 })
  }
  onTestFinished(loseDisks)
  const rxraft = (line: string) =>
    promisify(execFile)(
      process.execPath,
      ['node_modules/rxraft/dist/kv/cli.js', ...line.split(' ')],
      { cwd, env },
    )
  return { urls, start: () => Promise.all(IDS.map(startOne)), loseDisks, rxraft }
}
