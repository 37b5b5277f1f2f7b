import { filter, pipe, type SchedulerLike } from 'rxjs'
import { latency, type LinkOperator } from '../../adapters/transport/memory.ts'
import { NO_ROUND, type Message } from '../../lib/protocol/messages.ts'

const isNews = (message: Message): boolean =>
  message.type === 'appended' || (message.type === 'heartbeat' && message.round === NO_ROUND)

/** Links of 1 ms that lose the shortcuts by which followers of `a` learn of a commit. They have to wait for its next heartbeat. */
export const withoutCommitNews = (scheduler: SchedulerLike) => (): LinkOperator =>
  pipe(
    filter(({ from, message }) => from !== 'a' || !isNews(message)),
    latency(1, scheduler),
  )
