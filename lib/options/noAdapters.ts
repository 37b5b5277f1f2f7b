import { concat, ignoreElements, of } from 'rxjs'
import type { DiskEvent, DiskRequest, Loaded } from '../protocol/storage.ts'
import type { Storage, Transport } from '../types/adapterTypes.ts'
import { emitEach } from '../support/emitEach.ts'

const nothing: Loaded = { type: 'restored', term: 0, vote: undefined, batches: [] }

/** The disk of a node that has none: it promises at once and remembers nothing. */
export const noStorage: Storage = (requests) => concat(of(nothing), requests.pipe(answers))

const answers = emitEach<DiskRequest, DiskEvent>((request, output) => {
  const event = answerTo(request)
  if (event !== undefined) output.next(event)
})

function answerTo(request: DiskRequest): DiskEvent | undefined {
  switch (request.type) {
    case 'save':
      return { type: 'saved', sequence: request.sequence, term: request.term }
    case 'writeChunk': {
      const { mark, offset, bytes, isLast } = request
      return { type: 'chunkWritten', index: mark.index, end: offset + bytes.length, isLast }
    }
    case 'readChunk': {
      const { reader, index, offset } = request
      const bytes = undefined
      return { type: 'chunkRead', reader, index, offset, bytes, isLast: false, checksum: undefined }
    }
    case 'forget':
      return undefined
  }
}

/** The network of a node that has no peers. */
export const noTransport: Transport = (outbound) => outbound.pipe(ignoreElements())
