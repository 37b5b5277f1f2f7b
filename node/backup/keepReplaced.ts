import { catchError, defer, finalize, map, of, throwError, type Observable } from 'rxjs'
import { messageOf, Stopped, StorageError } from '../../lib/protocol/errors.ts'
import type { Bookmarked, Storage } from '../../lib/types/adapterTypes.ts'
import { createBackup, type BackupContext } from './createBackup.ts'

/** Gives the storage a backup of this server's state, and emits when a repair may replace that. `undefined` if it keeps none. */
export function keepReplaced(
  context: Omit<BackupContext, 'readIndex'>,
  storage: (Storage & Bookmarked) | undefined,
): Observable<void> | undefined {
  const keep = storage?.keepReplaced
  if (keep === undefined) return undefined
  const { notices } = context.settings
  const backup = createBackup({ ...context, isLocal: true, readIndex: () => of(0) })
  return defer(() => {
    const cancel = new AbortController()
    return defer(() => keep(backup({ signal: cancel.signal }))).pipe(finalize(() => cancel.abort()))
  }).pipe(
    map((path) =>
      notices.report('state-kept', `the state from before this repair is in the backup ${path}`),
    ),
    catchError((error: unknown) => {
      if (error instanceof StorageError || error instanceof Stopped) return throwError(() => error)
      // A damaged database gives no backup, and needs its repair most.
      const message = `this repair keeps no backup, because the machine cannot give one: ${messageOf(error)}`
      return of(notices.report('state-not-kept', message, error))
    }),
  )
}
