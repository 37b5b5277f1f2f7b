import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { migrationsIn } from 'rxraft/machine/sqlite'
import { expect, it, onTestFinished } from 'vitest'
import type { Order } from '../../examples/shop/machine.ts'
import { plainSqlite } from '../adapters/machine/plain.ts'
import { temporaryPath } from '../adapters/machine/support.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { EXAMPLE, release, shopServers, TOKEN } from './shopReleases.ts'

const execute = promisify(execFile)

type Servers = Awaited<ReturnType<typeof shopServers>>

/** Customers of the shop. Plain SQLite runs each of their commands too, and must give the same verdict. */
function customersOf(servers: Servers, plain: ReturnType<typeof plainSqlite>) {
  const placed: string[] = []
  let sent = 0

  /** Tries one server after another until one gives a verdict. */
  const send = (method: string, id: string, body?: object) =>
    eventually(async () => {
      const json = body && {
        body: JSON.stringify(body),
        headers: { 'content-type': 'application/json' },
      }
      try {
        const response = await fetch(`${servers[sent++ % 3]!.url}/orders/${id}`, {
          method,
          ...json,
        })
        return response.status < 500 && { status: response.status, text: await response.text() }
      } catch {
        return false
      }
    }, `a verdict on ${method} ${id}`)

  async function order({ id, email, lines }: Order): Promise<number> {
    const { status, text } = await send('PUT', id, { email, lines })
    const { placedAt = 0 } = JSON.parse(text) as { placedAt?: string }
    const script = lines.map(
      ({ productId, quantity }) => `insert into lines values ('${id}', ${productId}, ${quantity});
        update products set stock = stock - ${quantity} where id = ${productId}`,
    )
    const isPlaced = plain.attempt(
      `insert into orders values ('${id}', '${email}', ${+new Date(placedAt)}); ${script.join(';')}`,
    )
    expect(status, text).toBe(isPlaced ? 200 : 409)
    if (isPlaced) placed.push(id)
    return status
  }

  async function cancel(id: string): Promise<void> {
    expect(await send('DELETE', id)).toMatchObject({ status: 204 })
    plain.exec(`update products set stock = stock + quantity from lines
      where product_id = id and order_id = '${id}'; delete from orders where id = '${id}'`)
  }

  /** Product 3 is sold out, and product 4 does not exist. Their orders fail after some writes. */
  async function shop(name: string, isOver: () => boolean): Promise<void> {
    for (let n = 0; !isOver(); n++) {
      const lines = [1, [2, 2, 3, 2, 4][n % 5]!].map((productId) => ({ productId, quantity: 1 }))
      await order({ id: `${name}-${n}`, email: `${name}@example.com`, lines })
      if (n % 5 === 4) await cancel(`${name}-${n - 3}`)
    }
  }

  const more = () => {
    const count = placed.length + 5
    return eventually(() => placed.length >= count, 'more orders')
  }

  /** Runs `work` while some customers order. Their commands commute. */
  async function during(names: readonly string[], work: () => Promise<void>): Promise<void> {
    let isOver = false
    onTestFinished(() => void (isOver = true))
    const working = more().then(work).then(more)
    await Promise.all([
      ...names.map((name) => shop(name, () => isOver)),
      working.finally(() => (isOver = true)),
    ])
  }

  return { placed, order, more, during }
}

it('the shop moves in, rebuilds a table under writes and kill -9, comes back from a backup, and equals plain SQLite', async () => {
  const existing = temporaryPath()
  const folder = dirname(existing)
  const [old, next] = [await release(join(folder, '1'), 1), await release(join(folder, '2'), 2)]
  const servers = await shopServers(folder)
  const env = { ...process.env, RXRAFT_TOKEN: TOKEN, RXRAFT_SERVERS: `${servers[1]!.url}/raft` }
  const rxraft = (...args: string[]) =>
    execute(process.execPath, ['dist/kv/cli.js', ...args], { env })
  const begin = async (release: string, ...source: string[]): Promise<void> => {
    await rxraft('restore', ...source, '--data', servers[0]!.directory, '--id', 'a')
    await Promise.all(servers.map((server) => server.start(release)))
    await expect
      .poll(() => statusOf(0))
      .toMatchObject({ members: servers.map(() => ({ role: 'voter' })) })
  }
  const statusOf = async (i: number) => {
    const headers = { authorization: `Bearer ${TOKEN}` }
    const response = await fetch(`${servers[i]!.url}/raft/status`, { headers })
    return (await response.json()) as { role: string }
  }
  const statuses = () => Promise.all(servers.map((_, i) => statusOf(i)))
  const plain = plainSqlite(existing)
  onTestFinished(plain.close)
  const customers = customersOf(servers, plain)
  const outbox = join(folder, 'outbox')
  const subjects = () =>
    readdirSync(outbox).map((name) => /Order (.*)/.exec(readFileSync(join(outbox, name), 'utf8')))
  const expectLikePlain = async (): Promise<void> => {
    await expect
      .poll(
        () =>
          subjects()
            .map((found) => found?.[1])
            .sort(),
        { interval: 50 },
      )
      .toEqual(customers.placed.toSorted())
    expect((await rxraft('compare')).stdout).toMatch(/^equal at index/)
    for (const { directory } of servers) {
      const database = plainSqlite(join(directory, 'shop.db'))
      expect(await database.contents()).toEqual(await plain.contents())
      database.close()
    }
  }

  plain.exec(readFileSync(join(EXAMPLE, 'existing.sql'), 'utf8'))
  plain.exec('pragma foreign_keys = on')
  await begin(old, existing, '--migrations', '1')

  await customers.during(['ann', 'bob'], async () => {
    for (const server of servers) {
      expect(await statuses()).toMatchObject(servers.map(() => ({ machineVersion: 1 })))
      await server.kill()
      await customers.more()
      await server.start(next)
    }
    // The upgrade is due, or has just happened.
    const leader = await eventually(async () => {
      const roles = (await statuses()).map(({ role }) => role)
      return servers[roles.indexOf('leader')]
    })
    await leader.kill()
    await leader.start(next)
    await expect.poll(statuses).toMatchObject(servers.map(() => ({ machineVersion: 2 })))
  })
  expect(plain.rebuild(migrationsIn(join(EXAMPLE, 'drizzle'))[1]!)).toBe(true)
  const lines = [{ productId: 1, quantity: 1 }]
  expect(await customers.order({ id: 'typo', email: 'example.com', lines })).toBe(409)
  await expectLikePlain()

  const backup = join(folder, 'shop.backup')
  await rxraft('backup', backup)
  for (const server of servers) await server.kill()
  for (const { directory } of servers) rmSync(directory, { recursive: true, maxRetries: 5 })
  await begin(next, backup)
  await customers.during(['cat'], () => Promise.resolve())
  await expectLikePlain()

  // The text rejects if the process ends before the response does.
  const live = await fetch(`${servers[0]!.url}/orders/cat-0/live`)
  const [events] = await Promise.all([live.text(), servers[0]!.kill('SIGTERM')])
  expect(events).toContain('cat@example.com')
  expect(servers[0]!.log()).not.toContain('could not finish the work')
})

it('the entry point for Drizzle loads with require, too', async () => {
  const program = "console.log(typeof require('rxraft/machine/drizzle').drizzle)"
  expect((await execute(process.execPath, ['--eval', program])).stdout).toBe('function\n')
})
