import { map, type Observable } from 'rxjs'
import { answerOf, readOf } from '../support/answerOf.ts'
import { AwaitWatch } from '../support/awaitWatch.ts'
import { isInProduction } from '../support/production.ts'
import type { Deadlines } from '../support/deadlines.ts'
import type { Reporting } from '../notices/notices.ts'
import type { AwaitableCalls, NodePromises } from '../types/awaitable.ts'
import type { RaftNode } from '../types/node.ts'

/** The cold calls whose only value is their answer. */
const SINGLE = [
  'readIndex',
  'session',
  'snapshot',
  'transfer',
  'upgrade',
  'seal',
  'verify',
  'repair',
  'resumeConsumer',
  'forgetConsumer',
] as const

type Cold = (...values: unknown[]) => Observable<unknown>

/** Adds `node.read` and `node.promises`. */
export function withPromises<C, R, Q, A, S>(
  node: RaftNode<C, R, Q, A, S>,
): RaftNode<C, R, Q, A, S> & AwaitableCalls<C, R, Q, A> {
  const single = SINGLE.map((name) => [
    name,
    (...values: unknown[]) => answerOf(() => (node[name] as Cold)(...values)),
  ])
  const promises: NodePromises<C, R> = {
    ...(Object.fromEntries(single) as Pick<NodePromises<C, R>, (typeof SINGLE)[number]>),
    propose: async (command, options) => {
      const step = await answerOf(() => node.propose(command, options))
      if (step.type === 'abandoned') throw step.reason
      const { index, term, result } = step as Extract<typeof step, { type: 'applied' }>
      return { index, term, result }
    },
    change: (plan) =>
      answerOf(() =>
        node.change(plan).pipe(map((step) => (step.type === 'done' ? step.index : 0))),
      ),
  }
  return { ...node, read: readOf(node.query.bind(node)), promises }
}

interface WatchContext extends Reporting {
  readonly core: { readonly deadlines: Deadlines; readonly ending$: Observable<void> }
  readonly settings: { readonly strict?: boolean | undefined }
}

/** In development, warns of a cold call that is awaited. */
export function withAwaitWatch<N extends object>(
  node: N,
  { core, notices, settings }: WatchContext,
): N {
  if (!(settings.strict ?? !isInProduction())) return node
  const watch = new AwaitWatch(core.deadlines, (text) => notices.report('never-subscribed', text))
  core.ending$.subscribe(() => watch.stop())
  const remedies = {
    ...Object.fromEntries(
      [...SINGLE, 'change'].map((name) => [name, `await node.promises.${name}() instead`]),
    ),
    query: 'await node.read() instead',
    propose: 'await node.apply() instead',
    consume: 'call subscribe() on it',
  }
  const watched = Object.entries(remedies).map(([name, remedy]) => [
    name,
    watch.watch(`node.${name}`, remedy, (node as Record<string, Cold>)[name]!),
  ])
  return { ...node, ...(Object.fromEntries(watched) as object) }
}
