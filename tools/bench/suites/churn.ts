import { readFileSync } from 'node:fs'
import { Agent } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { visit } from '../../rig/visit.ts'
import { formatResults } from '../report/format.ts'
import { summarize } from '../report/report.ts'
import { kv } from '../stores/kv.ts'
import type { Suite } from '../suite.ts'

const VISITORS = 4

/** The bound of docs/store/operating.md, in MB. */
const BOUND = 600

export const churn: Suite = {
  name: 'churn',
  about:
    'memory of a server for an hour, while clients, watches, TTLs and idempotency keys come and go; needs Linux',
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
      const sampled = sample(store.pids()[0]!, isQuick ? 5 : 300, print).finally(
        () => (isOver = true),
      )
      const [peak] = await Promise.all([sampled, ...visits])
      const named = { suite: 'churn', case: 'server', metric: 'peak rss', unit: 'MB' }
      const found = [summarize({ ...named, values: [peak], aim: { atMost: BOUND } })]
      print(formatResults(found))
      return found
    } finally {
      agent.destroy()
      await store.stop()
    }
  },
}

/** Prints the resident memory after each of twelve periods, and returns its peak, in MB. */
async function sample(pid: number, seconds: number, print: (text: string) => void) {
  const read = (field: string): number => {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8')
    return Math.round((Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)![1]) * 1024) / 1e6)
  }
  for (let period = 1; period <= 12; period++) {
    await sleep(seconds * 1000)
    print(`${read('VmRSS')} MB after ${period * seconds} s`)
  }
  return read('VmHWM')
}
