import { map, pipe, tap } from 'rxjs'
import { withOffer, type Abilities } from '../../lib/contracts/abilities.ts'
import { checkDiskRequest } from '../../lib/contracts/diskShapes.ts'
import type { DiskRequest } from '../../lib/protocol/storage.ts'
import type { Storage } from '../../lib/types/adapterTypes.ts'

/**
 * Prepares a storage for users' operators on both sides: it refuses invalid requests, and sends its abilities along with
 * its log. They are methods too, which answer before the log is loaded.
 */
export function pipeable<A extends Abilities>(
  inner: Storage,
  abilities: A,
  { isInMemory = false } = {},
): Storage & A {
  const storage: Storage = pipe(
    tap<DiskRequest>(checkDiskRequest),
    inner,
    // Users' marble tests compare the events of `memory()`, and their assertions see symbols.
    map((event) => (event.type === 'restored' ? withOffer(event, offer, isInMemory) : event)),
  )
  const offer = isInMemory ? abilities : { ...abilities, durable: storage }
  return Object.assign(storage, abilities)
}
