import { Observable, take, tap } from 'rxjs'
import { Compacted } from '../lib/errors.ts'
import { codeOf } from '../lib/raftError.ts'
import type { Index } from '../lib/types.ts'
import type { Commit, RaftNode } from './engine/node.ts'

/**
 * Emits every applied command from `index` on, without a gap: first those in the log, then new ones.
 *
 * ```
 * applied so far          123
 * commits$                -----4--5---|
 * commitsFrom(node, 2)    (23)-4--5---|
 * ```
 *
 * Cold. Completes when the node stops, and errors when it fails. Errors with `Compacted` if the log begins after
 * `index`, or if a snapshot that the node restores covers commands that were not emitted yet.
 */
export function commitsFrom<C>(
  node: Pick<RaftNode<C, unknown>, 'commits$' | 'restored$' | 'history'> &
    Partial<Pick<RaftNode<C, unknown>, 'status$'>>,
  index: Index,
): Observable<Commit<C>> {
  return new Observable((subscriber) => {
    let next = index
    const emit = ({ index: at, term, command, error }: Commit<C>): void => {
      if (at < next) return
      next = at + 1
      const commit = { index: at, term, command }
      subscriber.next(codeOf(error) === 'undecodable' ? { ...commit, error } : commit)
    }
    const emitHistory = (): void => {
      for (let past = node.history(next); past.length > 0; past = node.history(next)) {
        for (const commit of past) {
          emit(commit)
          if (subscriber.closed) return
        }
      }
    }
    const onRestored = (through: Index): void => {
      if (through < next) return
      // Entries that a durable machine had already are applied by now, and may still be in the log.
      if (appliedIndexOf(node) < through) throw new Compacted(next, through + 1)
      emitHistory()
    }
    emitHistory()
    if (subscriber.closed) return
    subscriber.add(
      node.restored$
        .pipe(tap(onRestored))
        .subscribe({ error: (error: unknown) => subscriber.error(error) }),
    )
    subscriber.add(
      node.commits$.subscribe({
        next: emit,
        error: (error: unknown) => subscriber.error(error),
        complete: () => subscriber.complete(),
      }),
    )
  })
}

function appliedIndexOf({ status$ }: Partial<Pick<RaftNode<never, unknown>, 'status$'>>): Index {
  let index = 0
  status$?.pipe(take(1)).subscribe(({ appliedIndex }) => (index = appliedIndex))
  return index
}
