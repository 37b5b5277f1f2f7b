import { writeFileSync } from 'node:fs'
import { Agent, request } from 'node:http'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { freePorts } from '../../../tools/rig/ports.ts'
import { folderWith, remove } from '../../docs/run.ts'
import { pm2, programOf } from './supervisors.ts'

const SERVER = `
  import { createServer } from 'node:http'

  await node.ready()
  const jobs = coordinator.queue('jobs')
  jobs.work(() => {}, { concurrency: 10 }).subscribe()
  const server = createServer((_, response) => {
    response.setHeader('pid', process.pid)
    jobs.add(0).then(() => response.end(), (error) => response.writeHead(503, error.code).end())
  }).listen(process.env.PORT, '127.0.0.1')
  node.onStop(() => server.close())`

const [CLIENTS, RELOADS] = [9, 3]

/** Resolves with the process that has answered. Never retries. */
const post = (port: number, agent: Agent | false): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const options = {
      host: '127.0.0.1',
      port,
      agent,
      method: 'POST',
      signal: AbortSignal.timeout(30_000),
    }
    request(options, (response) => {
      if (response.statusCode !== 200) reject(new Error(response.statusMessage))
      response.resume().on('end', () => resolve(response.headers['pid']))
    })
      .on('error', reject)
      .end()
  })

it.each([false, true])(
  'pm2 reloads three processes under load with keep-alive %s, and no request fails',
  async (keepAlive) => {
    const folder = folderWith('')
    onTestFinished(() => remove(folder))
    writeFileSync(join(folder, 'app.mjs'), programOf('app.mjs') + SERVER)
    const [port] = (await freePorts(1)) as [number]
    const supervisor = pm2(folder, { ...process.env, PORT: String(port) })
    const pids = new Set<unknown>()
    const served = (count: number) =>
      eventually(
        () =>
          post(port, false).then(
            (pid) => pids.add(pid).size >= count,
            () => false,
          ),
        `${count} processes`,
      )
    await supervisor.start(3)
    await served(3)

    const agent = new Agent({ keepAlive })
    const failures: string[] = []
    const times: number[] = []
    let isOver = false
    const clients = Array.from({ length: CLIENTS }, async () => {
      while (!isOver) {
        const start = performance.now()
        await post(port, agent).catch((error: unknown) => failures.push(String(error)))
        times.push(performance.now() - start)
      }
    })
    try {
      for (let reload = 1; reload <= RELOADS; reload++)
        await supervisor.reload().then(() => served(3 + 3 * reload))
    } finally {
      isOver = true
      await Promise.all(clients)
      agent.destroy()
    }
    times.sort((a, b) => a - b)
    const [median, p99, max] = [0.5, 0.99, 1].map((share) =>
      Math.round(times[Math.ceil(share * times.length) - 1]!),
    )
    console.log({ keepAlive, requests: times.length, failed: failures.length, median, p99, max })
    expect(failures, supervisor.output().replaceAll(/^report .*\n/gm, '')).toEqual([])
  },
)
