import { Observable } from 'rxjs'
import { NoSpace } from '../../../lib/protocol/errors.ts'
import type { HeldStates } from '../../memory/heldStates.ts'
import type { Spare } from '../../../lib/codec/longPieces.ts'
import { saveFacts } from '../common/travel.ts'
import type { FrozenState } from '../frozenState.ts'
import type { Application } from './application.ts'
import type { SnapshotPieces } from './chunks.ts'
import { findUnrestorable } from './unrestorable.ts'

type Source = Pick<Application<never, unknown>, 'view' | 'facts' | 'pieces' | 'form' | 'current'>

const NO_ROOM =
  'the backup was ended, because this server has no memory to keep its state while commands change it: read the backup faster, take it while fewer rows change, or give the server more memory'

/** Emits the present state for a backup. If a restore drops that, or the memory cannot hold it beside the later states, its pieces go too, and the Observable errors. */
export const freezeState = (
  application: Source,
  dropped$: Observable<Error>,
  spare?: () => Spare,
  held?: Pick<HeldStates, 'hold'>,
): Observable<FrozenState> =>
  new Observable((subscriber) => {
    const { facts, current } = application
    const obstacle = findUnrestorable(current, application.view.state)
    if (obstacle !== undefined) throw obstacle
    const form = application.form()
    let pieces: SnapshotPieces | Error = application.pieces()
    const drop = (error: Error): void => subscriber.error((pieces = error))
    subscriber.add(dropped$.subscribe(drop))
    subscriber.add(held?.hold(() => drop(new NoSpace(NO_ROOM))))
    subscriber.next({
      machine: 'reducer',
      index: application.view.index,
      machineVersion: facts.version,
      waitingAfter: facts.outbox.base,
      facts: saveFacts(facts),
      sessions: facts.sessions.list(),
      form: { ...form, partVersions: facts.partVersions },
      spare,
      get pieces() {
        if (pieces instanceof Error) throw pieces
        return pieces
      },
    })
  })
