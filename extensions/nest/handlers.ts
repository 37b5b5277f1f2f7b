import { Logger } from '@nestjs/common'
import { noop, tap, type Observable } from 'rxjs'
import { ConfigError, partsOf } from 'rxraft'
import { describeThrown, printable } from 'rxraft/internal'
import { checkCoordination, type AttemptResult } from 'rxraft/coordination'
import type { Handler } from './discover.ts'
import { combinedOf, type Server } from './server.ts'

/** The cold streams that run the handlers. Rejects with `ConfigError`, which has the handler's place. */
export async function streamsOf(
  handlers: readonly Handler[],
  server: Server,
): Promise<Observable<unknown>[]> {
  // A consumer that waited for this check without a subscriber would get a warning. `streamOf` reports its error.
  if (handlers.some(({ kind }) => kind !== 'Consumer'))
    await checkCoordination(server.node).catch(noop)
  return Promise.all(handlers.map((handler) => streamOf(handler, server)))
}

async function streamOf(handler: Handler, server: Server): Promise<Observable<unknown>> {
  try {
    if (handler.kind !== 'Consumer') await checkCoordination(server.node)
    return createStream(handler, server)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    const option = `@${handler.kind} ${handler.place}: ${error.option}`
    throw new ConfigError(option, error.value, error.expected)
  }
}

function createStream(handler: Handler, server: Server): Observable<unknown> {
  const { name, call } = handler
  switch (handler.kind) {
    case 'Schedule': {
      const { timeZone, missed, missedAfter, signal, ...run } = handler.options
      const times = Object.entries({ timeZone, missed, missedAfter, signal })
      const given = Object.fromEntries(times.filter(([, value]) => value !== undefined))
      return server.coordinator
        .schedule(name, handler.expression, given)
        .run(call, run)
        .pipe(logFailures(handler))
    }
    case 'Worker':
      return server.coordinator.queue(name).work(call, handler.options).pipe(logFailures(handler))
    case 'Consumer': {
      const { part, ...options } = handler.options
      // The node logs the failures.
      return sourceOf(server, part).consume(name, call, options)
    }
  }
}

function logFailures({ name, place }: Handler) {
  const logger = new Logger(place)
  return tap(({ id, state, error }: AttemptResult<unknown, unknown>) => {
    if (state === 'done' || state === 'lost') return
    const outcome = state === 'failed' ? 'has failed' : 'runs again'
    logger.error(printable(`job ${id} of ${name} ${outcome}: ${describeThrown(error)}`))
  })
}

/** The whole of a combined machine would also show the commands of coordination. */
function sourceOf(
  { node, machine }: Server,
  given: string | undefined,
): Pick<Server['node'], 'consume'> {
  if (machine === undefined)
    throw new ConfigError(
      'machine',
      machine,
      'given beside `thread`, so that a consumer finds its part',
    )
  const combined = combinedOf(machine)
  if (combined === undefined) {
    if (given === undefined) return node
    throw new ConfigError(
      'part',
      given,
      'left out: the machine is not combined, or only in its worker thread, where the method gets the `main` part',
    )
  }
  const part = given ?? combined.main
  const names = Object.keys(combined.parts)
  if (part !== undefined && names.includes(part)) return partsOf(node, combined)[part]!
  throw new ConfigError('part', part, `a part of the machine: ${names.join(', ')}`)
}
