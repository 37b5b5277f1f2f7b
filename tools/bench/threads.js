// Counts the elections that a blocked main thread costs: `npm run build`, then `node tools/bench/threads.js`.
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { isMainThread, parentPort, Worker } from 'node:worker_threads'
import { raft } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'

const BLOCKS = 12
const BLOCK_MS = 1_500
const PAUSE_MS = 1_500
const peers = { a: '127.0.0.1:7791', b: '127.0.0.1:7792', c: '127.0.0.1:7793' }
const program = fileURLToPath(import.meta.url)
const [where, id, directory] = process.argv.slice(2)

/** Reports each term that this server leads. */
function runNode(report) {
  const node = raft({
    id,
    members: Object.keys(peers),
    machine: { initial: 0, apply: (count) => [count + 1, null] },
    storage: file(join(directory, id)),
    transport: tcp({ id, cluster: 'threads', listen: peers[id], peers }),
    log: false,
  })
  node.leader$.subscribe((leader) => leader?.id === id && report(leader.term))
  node.connect()
}

function runServer() {
  const report = (term) => process.send(term)
  if (where === 'main') runNode(report)
  else new Worker(program, { argv: process.argv.slice(2) }).on('message', report)
  process.on('disconnect', () => process.exit())
  process.on('message', () => {
    for (const end = Date.now() + BLOCK_MS; Date.now() < end;);
  })
}

async function countElections(thread) {
  const folder = mkdtempSync(join(tmpdir(), 'rxraft-threads-'))
  const servers = Object.keys(peers).map((name) => fork(program, [thread, name, folder]))
  const leaders = []
  for (const server of servers) server.on('message', () => leaders.push(server))
  do await setTimeout(PAUSE_MS)
  while (leaders.length === 0)
  const before = leaders.length
  for (let i = 0; i < BLOCKS; i++) {
    leaders.at(-1).send('block')
    await setTimeout(BLOCK_MS + PAUSE_MS)
  }
  const elections = leaders.length - before
  await Promise.all(servers.map((server) => (server.kill(), once(server, 'close'))))
  rmSync(folder, { recursive: true })
  console.log(`${thread} thread: ${elections} elections in ${BLOCKS} blocks of ${BLOCK_MS} ms`)
}

if (!isMainThread) runNode((term) => parentPort.postMessage(term))
else if (where !== undefined) runServer()
else for (const thread of ['main', 'worker']) await countElections(thread)
