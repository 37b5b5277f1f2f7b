/** One replica of a counter with default options. A POST adds 1, and a GET returns the term and the leader. */
import { createServer } from 'node:http'
import { firstValueFrom } from 'rxjs'
import { messageOf } from 'rxraft'
import { replica } from 'rxraft/replica'

export interface Settings {
  readonly port: number
  readonly directory: string
  readonly listen: string
  readonly advertise: string
  readonly discover: readonly string[]
}

export interface Status {
  readonly id: string
  readonly term: number
  readonly leader: string | undefined
  readonly voters: number
}

const { port, ...options } = JSON.parse(process.argv[2]!) as Settings
const node = await replica({
  bootstrap: { until: '2999-01-01' },
  ...options,
  machine: { initial: 0, apply: (count: number, by: number) => [count + by, null] as const },
})

async function status(): Promise<Status> {
  const { term, leader, members } = await firstValueFrom(node.status$)
  return { id: node.id, term, leader, voters: members.voters.length }
}

createServer((request, response) => {
  ;(request.method === 'GET' ? status() : node.apply(1)).then(
    (result) => response.end(JSON.stringify(result)),
    (error: unknown) => response.writeHead(503).end(messageOf(error)),
  )
}).listen(port, '127.0.0.1')
