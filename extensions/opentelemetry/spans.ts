import {
  SpanStatusCode,
  trace,
  type Span,
  type Tracer,
  type TracerProvider,
} from '@opentelemetry/api'
import { isRaftError, messageOf } from 'rxraft'
import { optionCheck } from 'rxraft/internal'

/** Options of `traced` and `jobTracer`. */
export interface TracingOptions {
  /** Makes the spans. Default: the global one, even if you register it later. */
  readonly tracerProvider?: TracerProvider | undefined
}

const checkNames = /* @__PURE__ */ optionCheck({
  traced: 'tracerProvider',
  jobTracer: 'tracerProvider',
})

export function tracerFor(call: 'traced' | 'jobTracer', options: TracingOptions): Tracer {
  checkNames(call, options)
  return (options.tracerProvider ?? trace).getTracer('rxraft')
}

/** Uses the attribute `error.type` of OpenTelemetry's conventions. */
export function markFailed(span: Span, error: unknown): void {
  span.setStatus({ code: SpanStatusCode.ERROR, message: messageOf(error) })
  if (isRaftError(error))
    span.setAttributes({ 'error.type': error.code, 'rxraft.outcome': error.outcome })
  else span.setAttribute('error.type', error instanceof Error ? error.name : '_OTHER')
}
