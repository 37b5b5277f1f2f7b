// Prints how `secret` is refused, and then what each remedy for clients achieves. It must end by itself.
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { connect } from 'rxraft/client'
import { serveClients } from 'rxraft/client/server'
import { serveWebSockets } from 'rxraft/client/websocket'
import { replica } from 'rxraft/replica'
import { tcp } from 'rxraft/transport/tcp'

const { addresses, own, clients } = JSON.parse(process.argv[2])
const [listen, web] = addresses
const [cluster, secret] = ['rxraft', 'thirty-two bytes that nobody knows']
const machine = { initial: 0, apply: (count, by) => [count + by, count + by] }
const node = raft({ id: 'a', storage: memory(), machine, log: false })
node.connect()

async function outcomeOf(attempt) {
  try {
    return await attempt()
  } catch ({ code, message }) {
    return `${code}: ${message}`
  }
}

async function addOne(options) {
  const client = connect({ cluster, ...options })
  return client.apply(1).finally(() => client.close())
}

const refusals = await Promise.all(
  [
    () => tcp({ id: 'a', cluster, listen, peers: {}, secret }),
    () => replica({ machine, directory: 'refused', discover: [listen], secret }),
    () =>
      serveClients(node, {
        allow: { command: () => true, query: () => true },
        cluster,
        listen,
        secret,
      }),
    () => connect({ cluster, servers: [listen], secret }),
  ].map(outcomeOf),
)

serveClients(node, {
  allow: { command: () => true, query: () => true },
  cluster,
  listen,
  tls: own,
}).subscribe()
serveWebSockets(node, {
  allow: { command: () => true, query: () => true },
  cluster,
  listen: web,
  secret,
}).subscribe()
const results = [await addOne({ servers: [`ws://${web}/clients`], secret })]
for (const tls of clients) results.push(await outcomeOf(() => addOne({ servers: [listen], tls })))

console.log(JSON.stringify({ refusals, results }))
await node.stop()
