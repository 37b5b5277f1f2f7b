import { concatMap, defer, type Observable, type OperatorFunction } from 'rxjs'
import type { Notice } from 'rxraft'
import type { Saved } from './rules/profile.ts'
import type { ReplicaState } from './rules/state.ts'

/** What a write lacks. It can succeed later. */
export type Shortage = 'space' | 'descriptor'

/** Returns when the value is on disk, or with what is lacking for that. */
export type Save = (saved: Saved) => Shortage | undefined

const TEXTS = {
  space: ['the disk is full: this replica waits until there is space', 'the disk has space again'],
  descriptor: [
    'the process has no free file descriptor: this replica waits until it has one',
    'the process has free file descriptors again',
  ],
} as const

/**
 * Emits each state once it is saved. During a shortage it leaves states out, and tries again with the next one,
 * which a tick brings.
 */
export const persist =
  (save: Save): OperatorFunction<ReplicaState, ReplicaState | Notice> =>
  (states$): Observable<ReplicaState | Notice> =>
    defer(() => {
      let onDisk: Saved | undefined
      let shortage: Shortage | undefined
      // The rules count these probes as open, and would never plan them again.
      let unsent: readonly string[] = []
      return states$.pipe(
        concatMap((state) => {
          const before = shortage
          shortage = state.saved === onDisk ? undefined : save(state.saved)
          const notices = shortageNotices(before, shortage)
          const next = unsent.length === 0 ? state : withProbes(state, unsent)
          unsent = shortage ? next.due : []
          if (shortage) return notices
          onDisk = state.saved
          return [...notices, next]
        }),
      )
    })

const withProbes = (state: ReplicaState, addresses: readonly string[]): ReplicaState => ({
  ...state,
  due: [...new Set([...addresses, ...state.due])],
})

function shortageNotices(before: Shortage | undefined, now: Shortage | undefined): Notice[] {
  if (before === now) return []
  const source = { type: 'notice', source: 'storage' } as const
  return [
    ...(before ? [{ ...source, code: `${before}-again`, message: TEXTS[before][1] }] : []),
    ...(now ? [{ ...source, code: `no-${now}`, message: TEXTS[now][0] }] : []),
  ]
}
