import { context, SpanKind, trace, type Attributes } from '@opentelemetry/api'
import type { JobTracer } from 'rxraft/coordination'
import { markFailed, tracerFor, type TracingOptions } from './spans.ts'
import { contextOfTrace, IN_JOB, isFromJob, textOf } from './traceText.ts'

/** The names are those of OpenTelemetry's conventions for messaging. */
const attributesOf = (operation: 'send' | 'process', queue: string): Attributes => ({
  'messaging.system': 'rxraft',
  'messaging.operation.name': operation,
  'messaging.operation.type': operation,
  'messaging.destination.name': queue,
})

/**
 * The option `tracer` of `coordinate`. A job keeps the trace in which it was added, and its handler continues it.
 * A job that another job adds begins a trace of its own, with a link: a chain of jobs may never end.
 *
 * ```ts
 * const shop = coordinate(node, { tracer: jobTracer() })
 * ```
 */
export function jobTracer(options: TracingOptions = {}): JobTracer {
  const tracer = tracerFor('jobTracer', options)
  return {
    async add(queue, count, send) {
      const attributes = attributesOf('send', queue)
      if (count !== 1) attributes['messaging.batch.message_count'] = count
      const span = tracer.startSpan(`send ${queue}`, { kind: SpanKind.PRODUCER, attributes })
      try {
        return await send(textOf(span.spanContext()))
      } catch (error) {
        markFailed(span, error)
        throw error
      } finally {
        span.end()
      }
    },
    attempt(queue, job, run) {
      const stored = contextOfTrace(job.trace)
      const sender = trace.getSpanContext(stored)
      const parent = sender && isFromJob(sender) ? trace.deleteSpan(stored) : stored
      const links = sender ? [{ context: sender }] : []
      const attributes = attributesOf('process', queue)
      attributes['messaging.message.id'] = String(job.id)
      attributes['rxraft.attempt'] = job.attempt
      const kind = SpanKind.CONSUMER
      const span = tracer.startSpan(`process ${queue}`, { kind, attributes, links }, parent)
      context.with(trace.setSpan(parent, span).setValue(IN_JOB, true), () =>
        run((failure) => {
          if (failure !== undefined) markFailed(span, failure.error)
          span.end()
        }),
      )
    },
  }
}
