// Without arguments, this starts a server for each line of its input. SIGUSR2 cuts a server off from its peers.
import cluster from 'node:cluster'
import { createServer } from 'node:http'
import { createInterface } from 'node:readline'
import { filter, pipe } from 'rxjs'
import { serveWebSockets } from 'rxraft/client/websocket'
import { serveCoordination } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { startNode } from '../../../../tools/rig/child.ts'
import { shop } from './shop.ts'
import { ALLOW_ALL } from '../../../support/allowAll.ts'

export interface Place {
  readonly index: number
  readonly port: number
  readonly options: {
    directory: string
    sameHost?: true
    listen?: string
    discover?: string[]
    bootstrap?: { until: string }
  }
}

/** Each line of the output has the members that have changed. */
export interface ServerState {
  readonly index: number
  readonly pid?: number
  readonly isListening?: boolean
  readonly isLeader?: boolean
  readonly isCutOff?: boolean
  readonly connections?: number
  readonly exit?: number | string | null
}

const report = (state: ServerState) => console.log(JSON.stringify(state))

function supervise(line: string): void {
  const { index, options } = JSON.parse(line) as Place
  cluster.setupPrimary({ args: [line] })
  const child = options.sameHost
    ? cluster.fork()
    : startNode([process.argv[1]!, line], { stdio: 'inherit' })
  child.process.on('exit', (code, signal) => report({ index, exit: signal ?? code }))
}

async function serve({ index, port, options }: Place): Promise<void> {
  let [isCutOff, connections] = [false, 0]
  process.on('SIGUSR2', () => report({ index, isCutOff: (isCutOff = true) }))
  const unlessCutOff = <T>() => filter<T>(() => !isCutOff)
  const node = await replica({
    ...options,
    machine: shop,
    handleSignals: true,
    wrapTransport: (transport) => pipe(unlessCutOff(), transport, unlessCutOff()),
  })
  node.leader$.subscribe((leader) => report({ index, isLeader: leader?.id === node.id }))
  const server = createServer().on('connection', (socket) => {
    report({ index, connections: ++connections })
    socket.on('close', () => report({ index, connections: --connections }))
  })
  const { watch } = serveCoordination(node)
  serveWebSockets(node, { allow: ALLOW_ALL, cluster: 'shop', server, watch }).subscribe()
  await node.ready()
  // With `sameHost`, the first process is ready as the only voter.
  await node.resize(3)
  server.listen(port, '127.0.0.1', () => report({ index, pid: process.pid, isListening: true }))
  node.onStop(() => server.close())
}

if (process.argv[2] === undefined) createInterface(process.stdin).on('line', supervise)
else await serve(JSON.parse(process.argv[2]) as Place)
