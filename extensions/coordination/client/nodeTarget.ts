import { identity, Subscription, throwError, timeout, type SchedulerLike } from 'rxjs'
import { Timeout } from 'rxraft'
import { Boundary, boundaryOf } from 'rxraft/internal'
import { ifCoordinating } from '../checkMachine.ts'
import { PART } from '../protocol.ts'
import { submitTo, type CoordinationNode } from '../server/node.ts'
import { serverOf } from '../server/serve.ts'
import { warnOnce } from './options.ts'
import { presenceOf, type Presences } from './presence.ts'
import type { Target } from './target.ts'

const presences: Presences = new WeakMap()

/** The cluster, as one of its servers reaches it. */
export function nodeTarget(node: CoordinationNode, given?: SchedulerLike): Target {
  const scheduler = given ?? node.scheduler
  const { id, tools } = node
  const boundary = boundaryOf(node) ?? new Boundary({ scheduler })
  const server = serverOf(node)
  return {
    label: id,
    scheduler,
    boundary,
    tools,
    presence: presenceOf(presences, server, () => ({
      process: server.deaths.process,
      server: id,
      risk$: server.risk$,
      takers: server.takers,
      watch: (topic) => server.changes(topic),
    })),
    stopped$: server.stopped$,
    rules: server.rules,
    delay: () => 0,
    monotonicNow: () => node.scheduler.now(),
    propose(command, ms) {
      const fail = () => throwError(() => new Timeout(ms, 'unknown'))
      const inner = { submit: boundary.inner(node, 'submit') }
      return ifCoordinating(node, { timeout: ms }, () => submitTo(inner, command)).pipe(
        ms === Infinity ? identity : timeout({ first: ms, scheduler, with: fail }),
      )
    },
    query: (query, ms) =>
      ifCoordinating(node, { timeout: ms }, () =>
        boundary.inner(node, 'query')([PART, query], { timeout: ms }),
      ),
    changes: (topic) => server.changes(topic),
    askForTime: () => server.time$,
    onStop: (task) => node.onStop?.(task) ?? Subscription.EMPTY,
    warn: (code, message) => (tools ? tools.report(code, message) : warnOnce(message)),
  }
}
