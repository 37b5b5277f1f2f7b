/**
 * A replicated counter. Three servers in one process, with real files and sockets.
 *
 *   npx tsx examples/counter.ts
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { firstValueFrom, Subscription } from 'rxjs'
import { raft } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'

// The state machine: a reducer as for `scan`, which also returns a result for the caller.
const counter = {
  initial: 0,
  apply: (count: number, by: number) => [count + by, `counted to ${count + by}`] as const,
  query: (count: number, question: 'count') => ({ [question]: count }),
}

const peers = { a: '127.0.0.1:7811', b: '127.0.0.1:7812', c: '127.0.0.1:7813' }
const data = mkdtempSync(join(tmpdir(), 'rxraft-counter-'))

const nodes = Object.entries(peers).map(([id, listen]) =>
  raft({
    id,
    members: Object.keys(peers),
    machine: counter,
    storage: file(join(data, id)),
    transport: tcp({ id, cluster: 'counter', listen, peers }),
  }),
)

type Node = (typeof nodes)[number]

// Subscribe before the nodes run, to see every entry.
const running = new Subscription()
for (const node of nodes) {
  running.add(
    node.commits$.subscribe(({ index, command }) => {
      console.log(`${node.id} applied entry ${index}: +${command}`)
    }),
  )
  running.add(node.connect())
}

// Any server accepts commands. The result comes once a majority has the command on disk.
const [first, , last] = nodes as [Node, Node, Node]
for (let i = 0; i < 5; i++) console.log(`${first.id} answered: ${await first.apply(1)}`)

const leader = await firstValueFrom(first.leader$)
console.log(`${leader?.id} leads in term ${leader?.term}`)

// Any server answers queries, and includes everything that was acknowledged before.
console.log(`${last.id} says`, await firstValueFrom(last.query('count')))

running.unsubscribe()
rmSync(data, { recursive: true, force: true })
