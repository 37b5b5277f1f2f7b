import { describe, it } from 'vitest'
import type { DiskRequest, Save } from '../../../lib/protocol/storage.ts'
import { noTransport, noStorage } from '../../../lib/options/noAdapters.ts'
import { marbles } from '../../operators/support.ts'
import { initialConfiguration } from '../../../lib/protocol/members.ts'

const mark = { index: 4, term: 1, members: initialConfiguration(['a']) }
const save: Save = { type: 'save', sequence: 1, term: 2, vote: 'a', batches: [] }
const chunk = (offset: number, isLast: boolean): DiskRequest => ({
  type: 'writeChunk',
  mark,
  offset,
  bytes: new Uint8Array(3),
  isLast,
  checksum: undefined,
})

describe('noStorage', () => {
  it('noStorage is empty, acknowledges at once and completes with its requests', () => {
    marbles(({ hot, expectObservable }) => {
      const requests: Record<string, DiskRequest> = {
        s: save,
        w: chunk(0, false),
        x: chunk(3, true),
        r: { type: 'readChunk', index: 4, offset: 0, reader: 'a' },
        f: { type: 'forget', before: 5 },
      }
      const source = hot('-s-w-x-r-f-|', requests)
      const result = '    Rs-w-x-r---|'
      const gone = { offset: 0, bytes: undefined, isLast: false, checksum: undefined }
      expectObservable(source.pipe(noStorage)).toBe(result, {
        R: { type: 'restored', term: 0, vote: undefined, batches: [] },
        s: { type: 'saved', sequence: 1, term: 2 },
        w: { type: 'chunkWritten', index: 4, end: 3, isLast: false },
        x: { type: 'chunkWritten', index: 4, end: 6, isLast: true },
        r: { type: 'chunkRead', reader: 'a', index: 4, ...gone },
      })
    })
  })

  it('noStorage errors with its requests', () => {
    marbles(({ hot, expectObservable }) => {
      expectObservable(hot<DiskRequest>('-#').pipe(noStorage)).toBe('R#', {
        R: { type: 'restored', term: 0, vote: undefined, batches: [] },
      })
    })
  })
})

describe('noTransport', () => {
  it('noTransport emits nothing and completes with the node', () => {
    marbles(({ hot, expectObservable }) => {
      expectObservable(hot<never>('-a-b-|').pipe(noTransport)).toBe('-----|')
    })
  })
})
