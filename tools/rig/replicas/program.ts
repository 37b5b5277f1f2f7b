/** One replica of a counter, which its parent process calls. */
import { combineLatest, distinctUntilChanged, map } from 'rxjs'
import { messageOf } from 'rxraft'
import { replica, type ReplicaOptions } from 'rxraft/replica'

export type ProgramOptions = Omit<ReplicaOptions<number, number, number>, 'machine'>

export type Call = { readonly ticket: number; readonly by: number } | 'leave'

export interface Answer {
  readonly ticket: number
  readonly count?: number
  readonly error?: string
}

export interface Report {
  readonly id: string
  readonly isReady: boolean
  /** Empty until the configuration is committed. */
  readonly voters: readonly string[]
}

const node = await replica({
  ...(JSON.parse(process.argv[2]!) as ProgramOptions),
  machine: { initial: 0, apply: (count: number, by: number) => [count + by, count + by] as const },
})
const send = (message: Answer | Report): void => void process.send!(message)

const voters$ = node.status$.pipe(
  map(({ members, commitIndex }) =>
    members.index <= commitIndex && members.outgoing.length === 0 ? members.voters : undefined,
  ),
  distinctUntilChanged(),
)
combineLatest([node.isReady$, voters$]).subscribe(([isReady, voters = []]) =>
  send({ id: node.id, isReady, voters }),
)

process.on('disconnect', () => void node.stop())
process.on('message', (call: Call) => {
  if (call === 'leave') return void node.leave().then(() => process.disconnect())
  node.apply(call.by).then(
    (count) => send({ ticket: call.ticket, count }),
    (error: unknown) => send({ ticket: call.ticket, error: messageOf(error) }),
  )
})
