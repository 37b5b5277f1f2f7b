import { expect, it } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'
import { install } from './guideServer.ts'

it("the guide's three processes lose no count when each is killed in turn", async () => {
  const { ports, start } = await install()
  const counts: number[] = []
  async function count(i: number): Promise<boolean> {
    try {
      const response = await fetch(`http://127.0.0.1:${ports[i]}`)
      const text = await response.text()
      if (response.ok) counts.push(Number(text))
      return response.ok
    } catch {
      return false
    }
  }
  const countAt = (servers: readonly number[]) =>
    Promise.all(servers.map((i) => eventually(() => count(i), `a count of server ${i}`)))

  const all = [0, 1, 2]
  const processes = all.map(start)
  await countAt(all)
  for (const [i, child] of processes.entries()) {
    await child.end()
    await countAt(all.filter((other) => other !== i))
    start(i)
    await countAt([i])
  }
  // After a lost command, the counter would reach the same number again.
  expect(new Set(counts).size).toBe(counts.length)
})
