import { defer, of, type Observable } from 'rxjs'
import type { Digest } from '../driver.ts'
import { manifestForArchive } from '../manifests/manifests.ts'
import type { Application } from './application.ts'

export const digestOf = (
  application: Pick<Application<never, unknown>, 'view' | 'current' | 'dropped'>,
): Observable<Digest> =>
  defer(() => {
    if (application.dropped) throw application.dropped
    const { index, state } = application.view
    return of({ index, manifest: manifestForArchive(application.current, state) })
  })
