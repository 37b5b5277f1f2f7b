import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { eventually } from '../support/eventually.ts'
import { install } from './guideServer.ts'

/** Counts through HTTP. A connection that fails must not have counted. */
function counter() {
  const responses: string[] = []
  const lost: unknown[] = []
  const count = async (port: number): Promise<boolean> => {
    try {
      const request = get({ host: '127.0.0.1', port, agent: false })
      const [response] = (await once(request, 'response')) as [IncomingMessage]
      responses.push(await text(response))
      return true
    } catch (error) {
      lost.push(error)
      return false
    }
  }
  const underLoad = async (ports: readonly number[], work: () => Promise<void>): Promise<void> => {
    let isOver = false
    lost.length = 0
    const callers = [...ports, ...ports].map(async (port) => {
      while (!isOver) await eventually(async () => (await count(port)) || isOver)
    })
    await work().finally(() => (isOver = true))
    await Promise.all(callers)
    expect(responses.toSorted((a, b) => Number(a) - Number(b))).toEqual(
      responses.map((_, i) => String(i + 1)),
    )
  }
  return { count, underLoad, responses, lost }
}

it("a rolling restart of the guide's program by SIGTERM fails no call", async () => {
  const { ports, start } = await install()
  const processes = [0, 1, 2].map(start)
  const { count, underLoad } = counter()
  for (const port of ports) await eventually(() => count(port))
  await underLoad(ports, async () => {
    for (const [i, { child, exit }] of processes.entries()) {
      child.kill('SIGTERM')
      expect(await exit).toEqual([0, null])
      start(i)
      await eventually(() => count(ports[i]!))
    }
  })
})

it(
  "pm2 reloads the guide's program under load, and no call fails",
  { timeout: 300_000 },
  async () => {
    const { folder, ports } = await install()
    const port = ports[0]!
    const offline = { PM2_DISABLE_VERSION_CHECK: 'true', PM2_DISCRETE_MODE: 'true' }
    const env = { ...process.env, ...offline, PM2_HOME: join(folder, 'pm2'), PORT: String(port) }
    const pm2 = (line: string) =>
      promisify(execFile)('npx', ['--yes', 'pm2@6.0.14', ...line.split(' ')], { cwd: folder, env })
    const pids = async () => (await pm2('pid server')).stdout.trim().split('\n')
    onTestFinished(async () => void (await pm2('kill')))
    await pm2('start server.mjs --instances 3 --kill-timeout 30000')
    const { count, underLoad, responses, lost } = counter()
    await eventually(() => count(port))
    const before = await pids()
    await underLoad([port, port, port], async () => {
      await pm2('reload server --parallel 1')
      const counted = responses.length
      await eventually(() => responses.length > counted + 100)
    })
    expect(lost).toEqual([])
    expect(new Set([...before, ...(await pids())]).size).toBe(6)
  },
)
