import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import { expect } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'

/** Counts through HTTP. A connection that fails must not have counted. */
export function counter() {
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
