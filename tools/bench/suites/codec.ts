import { bodyLength, decode, headLength, writeHead } from '../../../adapters/transport/codec.ts'
import { pack } from '../../../lib/protocol/batch.ts'
import type { Append } from '../../../lib/protocol/messages.ts'
import { commands } from '../harness/load.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'
import { perSecond } from '../timing.ts'

const ENTRIES = [1, 64, 1024]

export const codec: Suite = {
  name: 'codec',
  about: 'encodes and decodes the heads of append messages with entries of 64 B',
  run: ({ runs, seconds }, _environment, print) => {
    const found = ENTRIES.flatMap((count) => measure(count, runs, seconds / 2))
    print(formatResults(found))
    return Promise.resolve(found)
  },
}

function measure(count: number, runs: number, seconds: number): Result[] {
  const message = append(count)
  const head = new Uint8Array(headLength(message))
  writeHead(message, head, 0)
  const body = message.batches[0]!.bytes
  if (bodyLength(message) !== body.length)
    throw new Error('the length of the body differs from the batch')
  const timed = (work: () => void): number[] =>
    Array.from({ length: runs }, () => perSecond(work, seconds))
  const named = { suite: 'codec', case: `append ${count} entries`, unit: 'messages/s' }
  const encoded = timed(() => writeHead(message, new Uint8Array(headLength(message)), 0))
  const decoded = timed(() => {
    if (decode(head, body).type !== 'append')
      throw new Error('the decoder did not return an append message')
  })
  return [
    summarize({ ...named, metric: 'encode', values: encoded }),
    summarize({ ...named, metric: 'decode', values: decoded }),
  ]
}

const append = (count: number): Append => ({
  type: 'append',
  term: 3,
  prevIndex: 1000,
  prevTerm: 3,
  commit: 990,
  batches: [{ index: 1001, term: 3, kind: 'command', count, bytes: pack(commands(count)) }],
})
