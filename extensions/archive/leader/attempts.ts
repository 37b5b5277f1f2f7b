import { Observable, repeat, retry, tap, timer, type SchedulerLike } from 'rxjs'
import { messageOf, type RaftNode } from 'rxraft'
import { patient } from '../targets/patient.ts'
import { nameOf, type ArchiveTarget } from '../targets/target.ts'

/** The pause after a failure doubles from a second up to this. */
const LONGEST_PAUSE = 60_000
/** So a failure that lasts is reported about once an hour. */
const FAILURES_PER_REPORT = 60

export type Work = (target: ArchiveTarget, signal: AbortSignal) => Promise<unknown>

interface Attempting {
  readonly node: Pick<RaftNode<never, unknown>, 'tools'> & { readonly scheduler: SchedulerLike }
  readonly target: ArchiveTarget
  readonly backupEvery: number
}

/** Does the work once. Unsubscribing ends it at its next request. */
export const attempt = ({ node, target }: Attempting, work: Work): Observable<never> =>
  new Observable((subscriber) => {
    const ended = new AbortController()
    work(patient(target, ended.signal, node.scheduler), ended.signal).then(
      () => subscriber.complete(),
      (error: unknown) => subscriber.closed || subscriber.error(error),
    )
    return () => ended.abort()
  })

/** Returns a function that repeats work whenever it is due. Loops that fail together make one report. */
export function loopsOf(context: Attempting, onHealth: (health: { isFailing: boolean }) => void) {
  const { node, target, backupEvery } = context
  const name = nameOf(target)
  const failing = new Set<Work>()
  return (work: Work, due$: Observable<unknown>): Observable<never> => {
    let failures = 0
    const error = (cause: unknown): void => {
      const [earliest] = failing.add(work)
      onHealth({ isFailing: true })
      if (failures++ % FAILURES_PER_REPORT > 0 || earliest !== work) return
      const message = `backups to ${name} fail, and are tried again: ${messageOf(cause)}`
      node.tools.report('archive-failed', message)
    }
    const complete = (): void => {
      failures = 0
      if (!failing.delete(work) || failing.size > 0) return
      onHealth({ isFailing: false })
      node.tools.report('archive-resumed', `backups to ${name} work again`)
    }
    const pause = (): number => Math.min(1_000 * 2 ** (failures - 1), LONGEST_PAUSE, backupEvery)
    return attempt(context, work).pipe(
      tap({ error, complete }),
      retry({ delay: () => timer(pause(), node.scheduler) }),
      repeat({ delay: () => due$ }),
    )
  }
}
