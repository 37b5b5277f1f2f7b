/** One replica of a counter, which its parent process calls. */
import { combineLatest, distinctUntilChanged, map } from 'rxjs'
import { replica, type ReplicaOptions } from 'rxraft/replica'
import { answerCalls } from '../calls.ts'

export type ProgramOptions = Omit<ReplicaOptions<number, number, number>, 'machine'>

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
const send = (message: Report): void => void process.send!(message)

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

const functions = {
  add: (by: number) => node.apply(by),
  leave: () => void node.leave().then(() => process.disconnect()),
}
export type Program = typeof functions
answerCalls(functions)
