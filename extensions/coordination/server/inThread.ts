import { endWith, ignoreElements, share, type Observable } from 'rxjs'
import { boundaryOf, type NodeThread } from 'rxraft/internal'
import { randomName } from '../ambient.ts'
import { Takers } from '../client/takers.ts'
import type { Topic } from '../protocol.ts'
import type { Risk } from './majority.ts'
import type { CoordinationNode } from './node.ts'

/** The server of a node in a thread runs there. So no commit has to cross, and a busy application delays no timer. */
export function serverInThread(node: CoordinationNode, thread: NodeThread) {
  const boundary = boundaryOf(node)!
  const ask = <T>(path: string, afterEnd: T): T =>
    boundary.refusal({}) ? afterEnd : thread.ask(`coordination.${path}`)
  const leader$ = boundary.inner(node, 'leader$')
  return {
    stopped$: leader$.pipe(ignoreElements(), endWith(true), share()) as Observable<unknown>,
    time$: thread.stream<number>('coordination.time$'),
    risk$: thread.hot<Risk>('coordination.risk$'),
    get rules(): number {
      return ask('rules', 0)
    },
    changes: (topic: Topic) => thread.stream<unknown>('coordination.changes', topic),
    takers: new Takers(),
    deaths: {
      process: ask('deaths.process', randomName()),
      onReturn: (client: string) => thread.tell('coordination.deaths.onReturn', client),
      onHangUp: (client: string) => thread.tell('coordination.deaths.onHangUp', client),
    },
  }
}
