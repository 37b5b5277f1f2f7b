import { defer, map, tap } from 'rxjs'
import { withOffer, type Abilities } from '../../lib/contracts/abilities.ts'
import { withBare } from '../../lib/contracts/bare.ts'
import { checkDiskRequest } from '../../lib/contracts/diskShapes.ts'
import type { DiskRequest } from '../../lib/protocol/storage.ts'
import type { Storage } from '../../lib/types/adapterTypes.ts'
import { withDraft } from './withDraft.ts'

interface Options {
  readonly isInMemory?: boolean
  readonly readBytes?: number | undefined
}

/**
 * Prepares a storage for users' operators on both sides: it refuses invalid requests, and sends its abilities along with
 * its log. They are methods too, which answer before the log is loaded.
 */
export function pipeable<A extends Abilities>(
  inner: Storage,
  abilities: A,
  { isInMemory = false, readBytes = 256 * 1024 }: Options = {},
): Storage & A {
  const storage: Storage = (request$) =>
    defer(() => {
      const { drafting, keepDraft } = withDraft(inner, readBytes)
      const offer = isInMemory ? abilities : { ...abilities, durable: storage, keepDraft }
      return request$.pipe(
        tap<DiskRequest>(checkDiskRequest),
        isInMemory ? inner : drafting,
        // Users' marble tests compare the events of `memory()`, and their assertions see symbols.
        map((event) => (event.type === 'restored' ? withOffer(event, offer, isInMemory) : event)),
      )
    })
  return Object.assign(withBare(storage, inner), abilities)
}
