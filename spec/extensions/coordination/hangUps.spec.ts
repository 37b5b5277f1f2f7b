import { NEVER } from 'rxjs'
import { connect } from 'rxraft/client'
import { coordinate, type CoordinateOptions } from 'rxraft/coordination'
import { describe, expect, it, onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { eventually } from '../../../tools/rig/eventually.ts'
import { addressOf, startProxy, startServer, type Kind } from './hangUpRig.ts'
import { record } from './world.ts'

/** One client with a coordinator for each lock. */
async function holding(
  kind: Kind,
  ports: number[],
  locks: Record<string, CoordinateOptions>,
  more = {},
) {
  const client = connect({
    cluster: 'shop',
    servers: ports.map((port) => addressOf(kind, port)),
    ...more,
  })
  onTestFinished(() => client.close())
  for (const [name, options] of Object.entries(locks))
    await new Promise((resolve) =>
      record(
        coordinate(client, options)
          .lock(name)
          .hold(() => (resolve(true), NEVER)),
      ),
    )
  return client
}

describe.each(['tcp', 'ws'] as const)('a client behind proxies for %s', (kind) => {
  it('keeps its lock when they stop, unless its coordinator has a crashTimeout', async () => {
    const { ports, deathsAfterHangUp, locks } = await startServer()
    const proxies = [await startProxy(ports[kind]), await startProxy(ports[kind])]
    await holding(
      kind,
      proxies.map(({ port }) => port),
      { usual: {}, hasty: { crashTimeout: 50 } },
    )
    for (const proxy of proxies) proxy.stop()
    await deathsAfterHangUp()
    await eventually(async () => !(await locks()).includes('hasty'))
    await deathsAfterHangUp()
    expect(await locks()).toEqual(['usual'])
  })

  it('is reported as gone when it is closed', async () => {
    const { ports, deathsAfterHangUp } = await startServer()
    const client = await holding(kind, [(await startProxy(ports[kind])).port], { usual: {} })
    client.close()
    expect(await deathsAfterHangUp()).toBe(1)
  })
})

it('a client is reported as gone when it loses a direct connection without a word', async () => {
  const { ports, deathsAfterHangUp } = await startServer()
  const sockets: WebSocket[] = []
  class Socket extends WebSocket {
    constructor(url: string, protocols: string[]) {
      super(url, protocols)
      sockets.push(this)
    }
  }
  const client = await holding('ws', [ports.ws], { usual: {} }, { WebSocket: Socket })
  for (const socket of sockets) socket.terminate()
  client.close()
  expect(await deathsAfterHangUp()).toBe(1)
})
