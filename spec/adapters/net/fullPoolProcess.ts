// Runs all cases in a process whose pool has one thread, which waits for a FIFO.
import { readFile, stat } from 'node:fs'
import { firstValueFrom, type Subscription } from 'rxjs'
import { WebSocket, WebSocketServer } from 'ws'
import { raft } from 'rxraft'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { serveWebSockets } from 'rxraft/client/websocket'
import { memory } from 'rxraft/storage/memory'
import { prober, tcp, type TcpOptions } from 'rxraft/transport/tcp'
import { eventually } from '../../../tools/rig/eventually.ts'
import { authority } from '../transport/certificates.ts'
import { heartbeat, roundsFrom, start, type TestPeer } from '../transport/testPeer.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'

type Protection = 'nothing' | 'a secret' | 'certificates'

const [fifo, ...numbers] = process.argv.slice(2) as [string, ...string[]]
const ports = numbers.map(Number)

/** No IP addresses for Node.js, so it asks the system's resolver, which answers 127.0.0.1 by itself. */
const [NAME, OTHER_NAME] = ['127.1', '127.0.1']

const signer = authority()
const secret = 'a secret of more than sixteen bytes'
const machine = { initial: 0, apply: (n: number, by: number) => [n + by, n + by] as const }

function protection(kind: Protection, uri: string) {
  if (kind === 'certificates') return { tls: signer.issue([uri]) }
  return kind === 'a secret' ? { secret } : { insecureTrustNetwork: true }
}

function optionsOf(kind: Protection, id: string, port: number): TcpOptions {
  const listen = `127.0.0.1:${port}`
  return { id, cluster: 'spec', listen, peers: {}, ...protection(kind, `raft://spec/${id}`) }
}

/** Each case connects once, and returns what must work again with a full pool. */
type Case = () => Promise<() => Promise<unknown>>

const peer =
  (kind: Protection): Case =>
  async () => {
    const [own, port] = ports.splice(0, 2) as [number, number]
    const a = start('a', tcp({ ...optionsOf(kind, 'a', own), peers: { b: `${NAME}:${port}` } }))
    let earlier: TestPeer | undefined
    const meet = async () => {
      earlier?.stop()
      const b = start('b', tcp(optionsOf(kind, 'b', port)))
      await eventually(() => (a.send('b', heartbeat(1)), roundsFrom(b, 'a').length > 0), 'b')
      earlier = b
    }
    await meet()
    return meet
  }

/** A probe has one try, while the other cases keep the process busy. */

const probe =
  (kind: Protection): Case =>
  async () => {
    const port = ports.pop()!
    await start('b', tcp({ ...optionsOf(kind, 'b', port), answerProbe: () => 'b' })).noticed(
      'listening',
    )
    const send = prober({ ...optionsOf(kind, 'a', 0) })
    const ask = () => firstValueFrom(send(`${NAME}:${port}`, ''))
    await ask()
    return ask
  }

/** The client goes on at a server that it has not reached before. */
const client =
  (kind: Protection, scheme = '', [first, second] = [NAME, OTHER_NAME]): Case =>
  async () => {
    const [one, other] = ports.splice(0, 2) as [number, number]
    const node = raft({ id: 'a', machine, log: false, storage: memory() })
    node.connect()
    const serve = (port: number): Subscription => {
      const options = { cluster: 'spec', listen: `127.0.0.1:${port}` }
      return scheme === ''
        ? serveClients(node, {
            allow: ALLOW_ALL,
            ...options,
            ...protection(kind, 'raft://spec/a'),
          }).subscribe()
        : serveWebSockets(node, {
            allow: ALLOW_ALL,
            ...options,
            secret,
            WebSocketServer,
          }).subscribe()
    }
    const path = scheme && '/clients'
    const remote = connect({
      cluster: 'spec',
      machine,
      servers: [`${scheme}${first}:${one}${path}`, `${scheme}${second}:${other}${path}`],
      WebSocket,
      ...protection(kind, 'raft://spec%2Fclients/c'),
    })
    const serving = serve(one)
    await remote.apply(1)
    return () => {
      serving.unsubscribe()
      serve(other)
      return remote.apply(1)
    }
  }

const cases: Record<string, Case> = {
  'a peer without protection': peer('nothing'),
  'a peer with a secret': peer('a secret'),
  'a peer with certificates': peer('certificates'),
  'a probe with a secret': probe('a secret'),
  'a probe with certificates': probe('certificates'),
  'a client with a secret': client('a secret'),
  'a client with certificates': client('certificates'),
  // `URL` would turn the other names into IP addresses.
  'a client over a WebSocket': client('a secret', 'ws://', ['localhost', 'localhost']),
  'a new client of localhost': () =>
    Promise.resolve(client('a secret', '', ['localhost', 'localhost'])),
}

const prepared = await Promise.all(
  Object.entries(cases).map(async ([name, prepare]) => ({ name, again: await prepare() })),
)
let isFull = true
readFile(fifo, () => undefined)
stat(fifo, () => (isFull = false))
const outcomes = prepared.map(async ({ name, again }) => [
  name,
  await again().then(() => (isFull ? 'works' : 'the pool is free'), String),
])
console.log(JSON.stringify(Object.fromEntries(await Promise.all(outcomes))))
