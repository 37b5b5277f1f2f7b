import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { counter } from '../e2e/guideClient.ts'
import { install } from '../e2e/guideServer.ts'
import { eventually } from '../support/eventually.ts'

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
