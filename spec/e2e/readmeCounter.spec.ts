import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../bench/harness/ports.ts'
import { blocksOf } from '../docs/blocks.ts'
import { folderWith, remove, start } from '../docs/run.ts'
import { eventually } from '../support/eventually.ts'

it("the README's three processes lose no count when each is killed in turn", async () => {
  const { code } = blocksOf('README.md').find(({ marks }) => marks.includes('counter.mjs'))!
  const ports = await freePorts(3)
  const folder = folderWith(code.replace(/770(\d)/g, (_, n) => String(ports[Number(n) - 1])))
  const counts: { id: string; count: number }[] = []
  const run = (id: string) => {
    const child = start(folder, id)
    const closed = once(child, 'close')
    createInterface(child.stdout).on('line', (line) => {
      const count = /counted to (\d+)/.exec(line)?.[1]
      if (count !== undefined) counts.push({ id, count: Number(count) })
    })
    return async function kill() {
      child.kill('SIGKILL')
      await closed
    }
  }
  const untilCounting = (ids: readonly string[]) => {
    const from = counts.length
    // The first line can be the result of an earlier command.
    const isCounting = (id: string) =>
      counts.slice(from).filter((line) => line.id === id).length > 1
    return eventually(() => ids.every(isCounting), `counts of ${ids}`)
  }
  const ids = ['a', 'b', 'c']
  const kills = ids.map(run)
  onTestFinished(async () => {
    await Promise.all(kills.map((kill) => kill()))
    remove(folder)
  })

  await untilCounting(ids)
  for (const [i, id] of ids.entries()) {
    await kills[i]!()
    await untilCounting(ids.filter((other) => other !== id))
    kills[i] = run(id)
    await untilCounting([id])
  }
  // After a lost command, the counter would reach the same number again.
  expect(new Set(counts.map(({ count }) => count)).size).toBe(counts.length)
})
