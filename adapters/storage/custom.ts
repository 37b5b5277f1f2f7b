// The entry `rxraft/storage/custom`: what a storage of your own needs.

export { isPacked, lastIndexOf, pack, slice, unpack } from '../../lib/protocol/batch.ts'
export { crc32 } from '../../lib/support/crc32.ts'
export { appendChunk, isComplete, missingChunk, type PartialSnapshot } from './chunks.ts'
export type { KeyValueStore, StoredPair, StoreWrite } from './custom/keyValueStore.ts'
export { storageOn } from './custom/storageOn.ts'
export {
  applySave,
  checkCompaction,
  dropBefore,
  emptyLogState,
  truncateAndAppend,
  type LogState,
} from './log.ts'
