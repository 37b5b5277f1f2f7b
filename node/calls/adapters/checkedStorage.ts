import { defer, map, pipe, tap } from 'rxjs'
import { offerIn } from '../../../lib/contracts/abilities.ts'
import { bareOf } from '../../../lib/contracts/bare.ts'
import { checkDiskEvent } from '../../../lib/contracts/diskShapes.ts'
import { notice, withoutNullId } from '../../../lib/contracts/logShapes.ts'
import { typeOf } from '../../../lib/contracts/shape.ts'
import type { DiskEvent, Loaded } from '../../../lib/protocol/storage.ts'
import type { Storage } from '../../../lib/types/adapterTypes.ts'
import { ChunkAnswers } from './chunkAnswers.ts'
import { droppedValue, outputOf } from './outputOf.ts'
import { withReadBack } from './readBack.ts'
import { subscribedOnce } from './subscribedOnce.ts'

/** Errors with `InvariantError` at an event that a node cannot read, or that would leave it waiting. */
export function checkedStorage(given: Storage): Storage {
  const bare = bareOf(given)
  // An earlier start may have written the data through an operator.
  if (bare !== undefined)
    return pipe(
      bare,
      map((it) => (it.type === 'saved' ? it : readable(it))),
    )
  const checked: Storage = (requests) =>
    defer(() => {
      const answers = new ChunkAnswers()
      const request$ = requests.pipe(tap((request) => answers.expect(request)))
      return outputOf('storage', given, request$).pipe(
        map((value) => {
          const event = readable(value)
          answers.check(event)
          return event
        }),
      )
    })
  const readingBack = withReadBack(checked, (loaded) => {
    const offer = offerIn(loaded)
    return offer?.durable === given ? undefined : offer?.keepDraft?.()
  })
  return subscribedOnce(readingBack)
}

function readable(value: DiskEvent): DiskEvent {
  const event = typeOf(value) === 'restored' ? withoutNulls(withoutNullId(value as Loaded)) : value
  checkDiskEvent(event)
  const fault = event.type === 'notice' ? notice(event) : undefined
  return fault === undefined ? event : droppedValue('storage', `notice${fault}`)
}

/** A database gives `null` for what was never saved. */
function withoutNulls(loaded: Loaded): Loaded {
  const nulls = Object.entries(loaded).filter(([, value]) => value === null)
  if (nulls.length === 0) return loaded
  return { ...loaded, ...Object.fromEntries(nulls.map(([name]) => [name, undefined])) }
}
