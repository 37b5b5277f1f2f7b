// The entry of 'rxraft/opentelemetry'. This folder uses the public package only, as any application.

export { jobTracer } from './jobTracer.ts'
export type { TracingOptions } from './spans.ts'
export { contextOfTrace, currentTrace } from './traceText.ts'
export { traced, type TraceableNode } from './traced.ts'
