import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { connect } from 'rxraft/client'
import { serveWebSockets } from 'rxraft/client/websocket'

const node = raft({
  id: 'a',
  storage: memory(),
  machine: { initial: 0, apply: (n, text) => [n, text.length] },
})
node.connect()
serveWebSockets(node, {
  allow: { command: () => true, query: () => true },
  cluster: 'shop',
  listen: '127.0.0.1:0',
}).subscribe(async ({ message }) => {
  const client = connect({
    cluster: 'shop',
    servers: [`http://${message.split(' ').at(-1)}/clients`],
  })
  console.log(await client.apply('x'.repeat(1000)))
  client.close()
  await node.stop()
})
