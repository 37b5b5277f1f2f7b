import { Observable } from 'rxjs'
import type { Spare } from '../../../lib/codec/longPieces.ts'
import { saveFacts } from '../common/travel.ts'
import type { FrozenState } from '../frozenState.ts'
import type { Application } from './application.ts'
import type { SnapshotPieces } from './chunks.ts'
import { findUnrestorable } from './unrestorable.ts'

type Source = Pick<Application<never, unknown>, 'view' | 'facts' | 'pieces' | 'form' | 'current'>

/** Emits the present state for a backup. If a restore drops that, its pieces go too, and the Observable errors. */
export const freezeState = (
  application: Source,
  dropped$: Observable<Error>,
  spare?: () => Spare,
): Observable<FrozenState> =>
  new Observable((subscriber) => {
    const { facts, current } = application
    const obstacle = findUnrestorable(current, application.view.state)
    if (obstacle !== undefined) throw obstacle
    const form = application.form()
    let pieces: SnapshotPieces | Error = application.pieces()
    subscriber.add(dropped$.subscribe((error) => subscriber.error((pieces = error))))
    subscriber.next({
      machine: 'reducer',
      index: application.view.index,
      machineVersion: facts.version,
      waitingAfter: facts.outbox.base,
      facts: saveFacts(facts),
      sessions: facts.sessions.list(),
      form: form && { ...form, partVersions: facts.partVersions },
      spare,
      get pieces() {
        if (pieces instanceof Error) throw pieces
        return pieces
      },
    })
  })
