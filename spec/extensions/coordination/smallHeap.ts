// Sets schedules until one is refused, and prints their number and the refusal once each has a job.

import { combine } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { eventually } from '../../../tools/rig/eventually.ts'

const node = await replica({ machine: combine(coordination), directory: process.argv[2]! })
await node.ready()
const queue = coordinate(node, { timeout: 120_000 }).queue('reports')
const set = (i: number) => queue.setSchedule(`customer-${i}`, { every: 1e9, immediately: true }, i)
let refusal: PromiseRejectedResult | undefined
for (let { schedules: from = 0 } = await queue.counts(); refusal === undefined; from += 500) {
  const results = await Promise.allSettled(Array.from({ length: 500 }, (_, i) => set(from + i)))
  refusal = results.find((it) => it.status === 'rejected')
}
const { schedules } = await queue.counts()
await eventually(async () => (await queue.counts()).waiting === schedules)
console.log(`${schedules}\n${refusal.reason}`)
await node.leave()
