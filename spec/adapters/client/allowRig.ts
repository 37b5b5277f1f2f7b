import { firstValueFrom, NEVER, type SchedulerLike } from 'rxjs'
import type { Allow, WatchSource } from '../../../adapters/client/server.ts'
import type { Notice } from '../../../lib/protocol/storage.ts'
import type { RaftNode } from '../../../lib/types/node.ts'
import { monotonicScheduler } from '../../../lib/support/monotonic.ts'

export const yes = (): true => true

export const ALL: Allow = { command: yes, query: yes, commits: yes, watch: yes }

/** A topic with one event. */
export const watch = (): WatchSource<string> & { from: number } => ({
  from: 1,
  grown$: NEVER,
  read: (from) => ({ items: from === 1 ? [{ index: 1, item: 'news' }] : [], next: 2 }),
})

/** The last entry and the number of sessions, once all that the leader has is applied. */
export async function traces(node: Pick<RaftNode<never, never>, 'readIndex' | 'status$'>) {
  await firstValueFrom(node.readIndex())
  const { term, lastIndex, sessions } = await firstValueFrom(node.status$)
  return { term, lastIndex, sessions }
}

/** An option `log`, and the messages of one code that it has got. */
export function logged(code: string) {
  const messages: string[] = []
  const log = (notice: Notice) => void (notice.code === code && messages.push(notice.message))
  return { messages, log }
}

const SPEED = 50

/** Options of a listener whose timeout for checks passes in 100 ms. */
export const IN_A_HURRY = {
  helloTimeout: 600_000,
  idleTimeout: 600_000,
  scheduler: {
    now: () => monotonicScheduler.now() * SPEED,
    // Only the timers of checks are this short and run once.
    schedule: (work: () => void, delay = 0, state?: unknown) =>
      monotonicScheduler.schedule(work, delay <= 5_000 ? delay / SPEED : delay, state),
  } as SchedulerLike,
}

/** Checks that answer when the test says so. */
export class HeldChecks<T> {
  readonly asked: { readonly value: T; readonly answer: (permission: boolean | Error) => void }[] =
    []

  readonly check = (value: T): Promise<never> =>
    new Promise((answer) => this.asked.push({ value, answer: answer as never }))
}
