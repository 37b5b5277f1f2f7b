import { createServer, type RequestListener } from 'node:http'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { firstValueFrom, filter } from 'rxjs'
import { raft, type Machine } from 'rxraft'
import { admin, type AnyNode } from 'rxraft/admin'
import { memory } from 'rxraft/storage/memory'
import { tcp } from 'rxraft/transport/tcp'
import { onTestFinished } from 'vitest'
import { freePorts } from '../../../tools/rig/ports.ts'
import { run } from '../../../cli/program.ts'
import { listen } from '../../kv/support.ts'
import { newDirectory } from '../replica/support.ts'

export const token = 'the-token-of-these-specs'
export const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }

export function connected<N extends AnyNode>(node: N): N {
  const running = node.connect()
  onTestFinished(() => running.unsubscribe())
  return node
}

export function served(handler: RequestListener): Promise<string> {
  const server = createServer(handler)
  onTestFinished(() => server.close().closeAllConnections())
  return listen(server)
}

export const urlOf = async (node: AnyNode): Promise<string> =>
  `${await served(admin(node, { token, prefix: '/raft' }))}/raft`

/** Three running servers over TCP, the leader first. `start` adds the fourth. */
export async function three<S, C, R, Q, A>(machineOf: (id: string) => Machine<S, C, R, Q, A>) {
  const [a, b, c, d] = (await freePorts(4)).map((port) => `127.0.0.1:${port}`) as [
    string,
    string,
    string,
    string,
  ]
  const peers = { a, b, c }
  const start = (id: string, listen: string, members = Object.keys(peers)) => {
    const transport = tcp({ id, listen, peers, cluster: 'shop' })
    const options = { id, members, transport, storage: memory(), fingerprintEntries: 1 }
    return connected(raft({ ...options, machine: machineOf(id), log: false }))
  }
  const nodes = Object.entries(peers).map(([id, listen]) => start(id, listen))
  await Promise.all(nodes.map((node) => node.ready()))
  const { id } = await firstValueFrom(nodes[0]!.leader$.pipe(filter(Boolean)))
  nodes.sort((x, y) => Number(y.id === id) - Number(x.id === id))
  return { nodes, fourth: d, start: () => start('d', d, []) }
}

/** Runs a command of `rxraft` in this process. */
export async function cli(servers: string, line: string): Promise<{ code: number; text: string }> {
  let text = ''
  const out = (more: string | Uint8Array): void => void (text += String(more))
  const tokenFile = join(newDirectory(), 'token')
  writeFileSync(tokenFile, token, { mode: 0o600 })
  const args = [...line.split(' '), '--servers', servers, '--token-file', tokenFile]
  const code = await run(args, { out, err: out, isTerminal: false, input: Readable.from([]) }, '')
  return { code, text }
}
