import { expect, it } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'
import { counter } from './guideClient.ts'
import { install } from './guideServer.ts'

it("a rolling restart of the guide's program by SIGTERM fails no call", async () => {
  const { ports, start } = await install()
  const processes = [0, 1, 2].map(start)
  const { count, underLoad } = counter()
  for (const port of ports) await eventually(() => count(port))
  await underLoad(ports, async () => {
    for (const [i, child] of processes.entries()) {
      const { code, signal } = await child.end('SIGTERM')
      expect([code, signal]).toEqual([0, null])
      start(i)
      await eventually(() => count(ports[i]!))
    }
  })
})
