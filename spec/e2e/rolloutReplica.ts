// A replica that sells seats, for `rollout.release.spec.ts`.
import { createServer } from 'node:http'
import { admin } from 'rxraft/admin'
import { replica } from 'rxraft/replica'
import { ALL, booking, first, renamed } from '../node/machines/replay/releases.ts'

export interface Settings {
  readonly release: 'first' | 'renamed'
  readonly directory: string
  readonly discover: readonly string[]
  readonly listen: string
  readonly port: number
}

const { release, port, ...place } = JSON.parse(process.argv[2]!) as Settings
const node = await replica({
  bootstrap: { until: '2999-01-01' },
  ...place,
  machine: { first, renamed }[release],
  electionTimeout: [1_000, 1_500],
  file: { segmentSize: 1 << 16 },
  handleSignals: true,
})
const probes = admin(node, { prefix: '/raft' })
createServer((request, response) =>
  probes(request, response, () => {
    const seat = request.url!.slice(1)
    const call: Promise<unknown> = seat === 'all' ? node.read(ALL) : node.apply(booking(seat))
    call.then(
      (result) => response.end(JSON.stringify(result)),
      () => response.writeHead(503).end(),
    )
  }),
).listen(port, '127.0.0.1')
node.isReady$.subscribe((isReady) => isReady && console.log('isReady$'))
await node.ready()
console.log('ready()')
