import { NestFactory } from '@nestjs/core'
import { admin } from 'rxraft/admin'
import { App } from './app.ts'
import { NODE, type Node } from './cluster.ts'

const { PORT = 3000, HOST = '127.0.0.1', RXRAFT_TOKEN } = process.env

const app = await NestFactory.create(App)
const node = app.get<Node>(NODE)
node.onStop(() => app.close())
app.use('/raft', admin(node, { token: RXRAFT_TOKEN }))
await app.listen(PORT, HOST)
// The node ends the connections that a client would keep open.
node.onStop(() => app.getHttpServer() as unknown)
