import { ok } from 'node:assert'
import { createServer, request, type IncomingMessage } from 'node:http'
import { Duplex } from 'node:stream'
import { text } from 'node:stream/consumers'
import { raft } from 'rxraft'
import { admin, type Admin } from 'rxraft/admin'
import { memory } from 'rxraft/storage/memory'
import { ALONE, joinParts, partsOf, unlessRefused, type Target } from '../target.ts'

const token = 'the-token-of-the-fuzzer'

const ROUTES = [
  ['POST /members', { learners: ['b'], addresses: { b: 'b:1' }, priorities: { a: 1 } }],
  ['POST /members', { voters: ['a'], witnesses: [], remove: ['b'], expected: 0 }],
  ['POST /transfer', { to: 'b' }],
  ['PUT /voters', { voters: 3 }],
  ['POST /snapshot', { server: 'a' }],
  ['POST /compare', { seconds: 1 }],
  ['POST /repair', { server: 'a', from: 'b' }],
  ['POST /upgrade', { version: 0 }],
  ['POST /consumers/retry', { name: 'mailer' }],
  ['POST /consumers/skip', { name: 'mailer', index: 1, force: true }],
] as const

/** No input is long enough to overflow the stack, so this character stands for a value that is. */
const DEEP = ['~', '['.repeat(20_000) + ']'.repeat(20_000)] as const

/**
 * The first part chooses a route of `admin()`, and whether the application parses the body. The second is the body.
 * No body gives status 500, or stops the node. The node has no transport, so it never uses an address in a body.
 */
export const bodies: Target = {
  seeds: () => [
    ...ROUTES.map(([, body], i) => joinParts([Uint8Array.of(i, i % 2), JSON.stringify(body)])),
    joinParts([Uint8Array.of(0, 0), `{"addresses":{"b":${DEEP[0]}}}`]),
  ],
  async check(input) {
    const [[route = 0, isParsed = 0], body = Buffer.of()] = partsOf(input)
    const machine = { initial: 0, apply: (sum: number) => [sum + 1, sum] as const }
    const node = raft({ storage: memory(), ...ALONE, machine })
    const running = node.connect()
    try {
      running.add(node.consume('mailer', () => undefined, { after: 0 }).subscribe())
      await node.apply(undefined)
      const sent = Buffer.from(body.toString('latin1').replace(...DEEP), 'latin1')
      const [line] = ROUTES[route % ROUTES.length]!
      const response = await ask(admin(node, { token }), line, sent, isParsed % 2 === 1)
      if (response.statusCode === 500) ok(false, `${line} gives 500: ${await text(response)}`)
      response.destroy()
      await node.apply(undefined)
    } finally {
      running.unsubscribe()
    }
  },
}

/** Sends a request through memory. It asks for events, because a new member never catches up. */
function ask(handler: Admin, line: string, body: Buffer, isParsed: boolean) {
  const server = createServer((incoming, response) => {
    if (!isParsed) return handler(incoming, response)
    void text(incoming).then(async (json) => {
      const parsed = await unlessRefused([SyntaxError], (): unknown => JSON.parse(json))
      handler(Object.assign(incoming, { body: parsed ?? json }), response)
    })
  })
  const ends: Duplex[] = [1, 0].map(
    (other) =>
      new Duplex({
        read: () => undefined,
        write: (chunk, _, done) => done(void ends[other]!.push(chunk)),
        destroy: (_, done) => done(void ends[other]!.destroy()),
      }),
  )
  server.emit('connection', ends[0])
  const [method, path] = line.split(' ')
  const headers = {
    authorization: `Bearer ${token}`,
    accept: 'text/event-stream',
    'content-type': 'application/json',
  }
  return new Promise<IncomingMessage>((resolve, reject) => {
    request({ method, path, headers, createConnection: () => ends[1] }, resolve)
      .on('error', reject)
      .end(body)
  })
}
