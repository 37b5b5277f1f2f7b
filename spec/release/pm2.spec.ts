import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { blocksOf, commandsOf } from '../docs/blocks.ts'
import { counter } from '../e2e/guideClient.ts'
import { install } from '../e2e/guideServer.ts'
import { eventually } from '../../tools/rig/eventually.ts'

/** A directory and a port for each instance, as the manual of 0.4 advised. */
const replicaProgram = (ports: readonly number[]): string => `
  import { createServer } from 'node:http'
  import { replica } from 'rxraft/replica'

  const discover = ${JSON.stringify(ports.map((port) => `127.0.0.1:${port}`))}
  const instance = process.env.NODE_APP_INSTANCE
  const node = await replica({
    machine: { initial: 0, apply: (count, by) => [count + by, count + by] },
    directory: './data/' + instance,
    listen: discover[instance],
    discover,
    bootstrap: { until: '2999-01-01' },
    handleSignals: true,
  })
  await node.ready()
  const server = createServer(async (_, response) => response.end(String(await node.apply(1))))
  server.listen(process.env.PORT, '127.0.0.1')
  node.onStop(() => server.close())`

const PAGE = 'docs/reference/replicas.md'

const ON_THE_PAGE = blocksOf(PAGE)
  .flatMap(commandsOf)
  .flatMap((command) => /^(?:PORT=\d+ )?pm2 (.*)/.exec(command)?.[1] ?? [])

const FOR_REPLICAS = [
  'start server.mjs --instances 3 --kill-timeout 30000 --listen-timeout 10000',
  'reload server --parallel 1',
]

it.each([
  ['raft()', undefined, ON_THE_PAGE],
  ['replica()', replicaProgram, FOR_REPLICAS],
])(
  'with %s and fixed ports, pm2 reloads under load, and no call fails',
  async (_, program, [start, reload]) => {
    const { folder, ports } = await install(PAGE)
    if (program) writeFileSync(join(folder, 'server.mjs'), program(await freePorts(3)))
    const port = ports[0]!
    const offline = { PM2_DISABLE_VERSION_CHECK: 'true', PM2_DISCRETE_MODE: 'true' }
    const env = { ...process.env, ...offline, PM2_HOME: join(folder, 'pm2'), PORT: String(port) }
    const pm2 = (line: string) =>
      promisify(execFile)('npx', ['--yes', 'pm2@6.0.14', ...line.split(' ')], { cwd: folder, env })
    const pids = async () => (await pm2('pid server')).stdout.trim().split('\n')
    onTestFinished(async () => void (await pm2('kill')))
    await pm2(start!)
    const { count, underLoad, responses, lost } = counter()
    await eventually(() => count(port))
    const before = await pids()
    await underLoad([port, port, port], async () => {
      await pm2(reload!)
      const counted = responses.length
      await eventually(() => responses.length > counted + 100)
    })
    expect(lost).toEqual([])
    expect(new Set([...before, ...(await pids())]).size).toBe(6)
  },
)
