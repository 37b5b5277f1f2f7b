// A replica of a list. `POST /add/NAME` adds to it, `GET /list` reads it, and `admin` has all other paths.
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { firstValueFrom } from 'rxjs'
import { admin } from 'rxraft/admin'
import { replica } from 'rxraft/replica'

const { port, token, ...options } = JSON.parse(process.argv[2])
const [cert, key] = ['cluster.crt', 'cluster.key'].map((name) => readFileSync(name))

const node = await replica({
  ...options,
  ...(options.secret === undefined && { tls: { ca: cert, cert, key } }),
  machine: { initial: [], apply: (list, name) => [[...list, name], null], query: (list) => list },
  snapshotEntries: 20,
  snapshotTailBytes: 0,
  file: { segmentSize: 1 << 20 },
  handleSignals: (running) => running.stop(),
})
const operate = admin(node, { token })

async function list() {
  const names = await node.read(null)
  const { role, members } = await firstValueFrom(node.status$)
  return { names, id: node.id, role, voters: members.voters }
}

createServer((request, response) => {
  const [, route, name] = request.url.split('/')
  if (route !== 'add' && route !== 'list') return operate(request, response)
  const call = route === 'add' ? node.apply(name) : list()
  call.then(
    (result) => response.end(JSON.stringify(result)),
    (error) => response.writeHead(503).end(error.message),
  )
}).listen(port, '127.0.0.1')
