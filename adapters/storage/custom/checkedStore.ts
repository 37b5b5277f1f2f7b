import { bytes, kindOf, text } from '../../../lib/contracts/shape.ts'
import { StorageError } from '../../../lib/protocol/errors.ts'
import type { KeyValueStore } from './keyValueStore.ts'

export const READ_RULE =
  '`read(first, last)` must return all pairs `[key, Uint8Array]` from `first` to `last`, both included, in ascending order. Test it with `storageLaws`'

export const wrongRead = (fault: string): StorageError =>
  new StorageError(`the store of \`storageOn\` has a wrong \`read\`: ${fault}. ${READ_RULE}`)

/** Throws `StorageError` where a user's store has the wrong types. */
export function checkedStore(store: KeyValueStore): KeyValueStore {
  if (typeof store?.read !== 'function' || typeof store.write !== 'function') {
    throw new StorageError(
      `the function given to \`storageOn\` has returned ${kindOf(store)}: return a store with the methods \`read\` and \`write\``,
    )
  }
  return {
    async *read(first, last) {
      const pairs = await store.read(first, last)
      if (!isIterable(Object(pairs) as object))
        throw wrongRead(`its result is ${kindOf(pairs)}, not an array or another iterable`)
      for await (const pair of pairs) {
        checkPair(pair)
        yield pair
      }
    },
    write: (changes) => store.write(changes),
    close: () => store.close?.(),
  }
}

const isIterable = (value: object) => Symbol.iterator in value || Symbol.asyncIterator in value

function checkPair(pair: unknown): void {
  if (!(Symbol.iterator in Object(pair))) throw wrongRead(`a pair is ${kindOf(pair)}, not an array`)
  const [key, value] = pair as unknown[]
  const [keyFault, valueFault] = [text(key), bytes(value)]
  if (keyFault !== undefined) throw wrongRead(`a key${keyFault}`)
  if (valueFault !== undefined) throw wrongRead(`the value of ${key as string}${valueFault}`)
}
