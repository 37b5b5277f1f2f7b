import type { IncomingMessage, ServerResponse } from 'node:http'
import { Inflow } from './inflow.ts'
import { refuse } from './replies.ts'

/** Body of a request. It is read once, and kept in case the request is forwarded. */
export class Body {
  #bytes: Promise<Uint8Array> | undefined

  constructor(private readonly response: ServerResponse) {}

  /** Resolves with the whole body. Refuses a body of more than `limit` bytes. */
  read(limit: number, what = 'value'): Promise<Uint8Array> {
    return (this.#bytes ??= bytesOf(this.response, limit, what))
  }

  /** The body, if a handler has read it. */
  get bytes(): Promise<Uint8Array> | undefined {
    return this.#bytes
  }
}

/** Size from which memory is allocated in advance. */
const LARGE_BYTES = 1024 * 1024

/** Reads on after the limit, so that the connection can be used again. */
function bytesOf(response: ServerResponse, limit: number, what: string): Promise<Uint8Array> {
  const request = response.req
  return new Promise((resolve, reject) => {
    const parsed = request.readableEnded ? parsedBody(request) : undefined
    const length = parsed?.length ?? Number(request.headers['content-length'])
    // Copying a large body at its end would block the event loop.
    const whole = length > LARGE_BYTES && length <= limit ? new Uint8Array(length) : undefined
    const chunks: Uint8Array[] = []
    let size = 0
    const tooLarge = () =>
      reject(refuse(413, `${what}-too-large`, `a ${what} has at most ${limit} bytes`))
    if (length > limit) return tooLarge()
    if (parsed !== undefined) return resolve(parsed)
    const inflow = new Inflow(response, length || limit, (error) => {
      request.off('data', keep)
      reject(error)
    })
    const keep = (chunk: Uint8Array): void => {
      size += chunk.length
      if (size > limit) return tooLarge()
      if (whole === undefined) chunks.push(chunk)
      else whole.set(chunk, size - chunk.length)
      inflow.add(chunk.length)
    }
    request.on('data', keep)
    request.on('end', () =>
      resolve(whole ?? (chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks))),
    )
    request.on('error', reject)
  })
}

/** What a body parser of the application has read. An empty body in its place would be another request. */
function parsedBody({ body, headers }: IncomingMessage & { readonly body?: unknown }): Uint8Array {
  if (headers['transfer-encoding'] === undefined && !Number(headers['content-length']))
    return new Uint8Array()
  if (body instanceof Uint8Array) return body
  if (typeof body === 'string') return Buffer.from(body)
  if (body === undefined)
    throw refuse(500, 'internal', 'the application has read the body: put admin() before that code')
  if (/json/i.test(headers['content-type'] ?? '')) return Buffer.from(JSON.stringify(shallow(body)))
  throw refuse(415, 'not-json', 'the body was read as a form: send Content-Type: application/json')
}

const MAX_DEPTH = 32

/** Refuses JSON that is nested deeply. `JSON.parse` takes any depth, but `JSON.stringify` and `String` overflow the stack. */
export function shallow(value: unknown, depth = 0): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (depth === MAX_DEPTH)
    throw refuse(400, 'bad-body', `the body has over ${MAX_DEPTH} values inside each other`)
  for (const part of Object.values(value)) shallow(part, depth + 1)
  return value
}
