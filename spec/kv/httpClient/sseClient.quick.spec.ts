import { once } from 'node:events'
import { createServer } from 'node:http'
import type { Trace } from 'rxraft'
import { Subject } from 'rxjs'
import { afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { ChangeBuffer } from '../../../kv/changes/changeBuffer.ts'
import { followEvents } from '../../../kv/cli/keys/sseClient.ts'
import { KEEP_ALIVE_HEADER } from '../../../extensions/admin/httpClient/sse.ts'
import { alone, containing, listen, start, stopAll, type Running } from '../support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { history as log, traced } from '../traced.ts'

afterEach(stopAll)

/** Starts a cluster of one. Clients cannot tell several of them from the servers of one cluster. */
async function started(...args: Parameters<typeof start>): Promise<Running> {
  const running = await start(...args)
  await eventually(async () => (await running.ask('/readyz')).status === 200 || undefined)
  return running
}

const next = async (events: AsyncGenerator<string, void>) => {
  const { value } = await events.next()
  return (JSON.parse(value as string) as { key: string }).key
}

describe('followEvents()', () => {
  it('followEvents() continues at the next server after the last event [F52]', async () => {
    const [first, second] = [await started(), await started()]
    for (const key of ['1', '2', '3']) {
      await first.put(key, '')
      await second.put(key, '')
    }
    await second.put('4', '')
    const events = followEvents('/watch?from=1', { servers: [first.url, second.url] })
    for (const key of ['1', '2', '3']) expect(await next(events)).toBe(key)
    first.stop()
    expect(await next(events)).toBe('4')
    await events.return()
    await eventually(async () => (await second.clients()) === 0 || undefined)
  })

  it('followEvents() continues at another server if one no longer keeps the changes [F52]', async () => {
    const trace$ = new Subject<Trace>()
    const restored$ = new Subject<number>()
    const first = await started({
      service: { changes: new ChangeBuffer({ trace$, restored$, history: log }) },
    })
    const second = await started()
    for (const key of ['1', '2']) await second.put(key, '')
    const { version } = ((await second.ask('/kv')).json['items'] as { version: number }[])[0]!
    const command = ['put', '1', Buffer.from(''), null] as const
    const events = followEvents(`/watch?from=${version}`, { servers: [first.url, second.url] })
    const seen = next(events)
    const result = { ok: true, version } as const
    trace$.next(traced({ index: version, term: 1, command, ok: true, result }))
    expect(await seen).toBe('1')
    restored$.next(100)
    expect(await next(events)).toBe('2')
    await events.return()
  })

  it('followEvents() skips a server without a leader', async () => {
    const [lonely, other] = [await start(alone()), await started()]
    const events = followEvents('/watch', { servers: [lonely.url, other.url] })
    const seen = next(events)
    await once(other.server, 'request')
    await other.put('1', '')
    expect(await seen).toBe('1')
    await events.return()
  })

  it('followEvents() ends with the reason if no server has a leader', async () => {
    const { url } = await start(alone())
    const events = followEvents('/watch', { servers: [url, 'http://127.0.0.1:1'], retryFor: 50 })
    await expect(events.next()).rejects.toMatchObject({ status: 503, code: 'not-leader' })
  })

  it('followEvents() continues elsewhere if a server sends no keep-alives', async () => {
    const silent = createServer((_, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream', [KEEP_ALIVE_HEADER]: '10' })
      response.write('id: 0\n\n')
    })
    onTestFinished(() => silent.closeAllConnections())
    onTestFinished(() => void silent.close())
    const other = await started()
    await other.put('1', '')
    const events = followEvents('/watch', { servers: [await listen(silent), other.url] })
    expect(await next(events)).toBe('1')
    await events.return()
  })

  it('followEvents() ends with an error if no server is up, and if none keeps the changes', async () => {
    const nobody = followEvents('/watch', { servers: ['http://127.0.0.1:1'] })
    await expect(nobody.next()).rejects.toMatchObject({ code: 'unreachable' })
    const { url, put } = await started({ limits: { changes: 1 } })
    for (const key of ['1', '2']) await put(key, '')
    await expect(followEvents('/watch?from=1', { servers: [url] }).next()).rejects.toMatchObject({
      status: 410,
      code: 'compacted',
      message: containing('no longer kept'),
    })
  })
})
