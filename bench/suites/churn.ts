import { randomUUID } from 'node:crypto'
import { Agent, request } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { firstValueFrom } from 'rxjs'
import { connect } from 'rxraft/kv'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import { httpCall } from '../stores/httpCall.ts'
import { kv } from '../stores/kv.ts'
import type { Suite } from '../suite.ts'

const VISITORS = 4
const PUTS = 10
const VALUE = 'x'.repeat(64)

/** The bound of docs/operate/limits.md, in MB. */
const BOUND = 450

export const churn: Suite = {
  name: 'churn',
  about:
    'memory of a server for an hour, while clients, watches, TTLs and idempotency keys come and go',
  onlyNamed: true,
  run: async ({ isQuick }, { directory }, print) => {
    const store = await kv(1, directory)
    const agent = new Agent({ keepAlive: true })
    const [address = ''] = store.addresses
    let isOver = false
    try {
      await store.leader()
      const visits = Array.from({ length: VISITORS }, async () => {
        while (!isOver) await visit(address, store.clients[0]!, agent)
      })
      const sampled = sample(address, isQuick ? 5 : 300, print).finally(() => (isOver = true))
      const [lows] = await Promise.all([sampled, ...visits])
      const named = { suite: 'churn', case: 'server', metric: 'memory', unit: 'MB' }
      const found = [summarize({ ...named, values: [Math.max(...lows)], aim: { atMost: BOUND } })]
      print(formatResults(found))
      return found
    } finally {
      agent.destroy()
      await store.stop()
    }
  },
}

/** Returns the least memory in each of twelve periods, in MB. The rest is garbage. */
async function sample(address: string, seconds: number, print: (text: string) => void) {
  const lows: number[] = []
  while (lows.length < 12) {
    let [low, entries] = [Infinity, 0]
    for (let second = 0; second < seconds; second++) {
      await sleep(1_000)
      const { body } = await httpCall(address, { method: 'GET', path: '/status', body: '' })
      const status = JSON.parse(body) as {
        appliedIndex: number
        limits: { memory: { used: number } }
      }
      low = Math.min(low, status.limits.memory.used / 1e6)
      entries = status.appliedIndex
    }
    lows.push(low)
    print(`${Math.round(low)} MB after ${entries} entries`)
  }
  return lows
}

/** One client opens a session, watches and writes, then leaves no key behind. */
export async function visit(address: string, port: number, agent: Agent): Promise<void> {
  const client = connect({ servers: [`127.0.0.1:${port}`], timeout: 30_000 })
  const name = randomUUID()
  try {
    const version = await firstValueFrom(client.put(name, VALUE))
    await firstValueFrom(client.watch(name, version))
    await send(`http://${address}/watch?prefix=${name}&from=${version}`, 'GET', agent)
    for (let i = 0; i < PUTS; i++)
      await send(`http://${address}/kv/${name}/${i}?ttl=1`, 'PUT', agent)
    await firstValueFrom(client.delete(name))
  } finally {
    client.close()
  }
}

/** Leaves a watch as soon as it has begun. */
const send = (url: string, method: 'GET' | 'PUT', agent: Agent): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const headers = { 'idempotency-key': randomUUID() }
    request(url, { method, agent, headers }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`${url}: status ${response.statusCode}`))
      if (method === 'GET') resolve(response.destroy())
      else response.resume().on('end', resolve)
    })
      .on('error', reject)
      .end(method === 'PUT' ? VALUE : undefined)
  })
