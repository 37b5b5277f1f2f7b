import { context } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
  type ReadableSpan,
  type TracerConfig,
} from '@opentelemetry/sdk-trace-base'
import { onTestFinished } from 'vitest'

/** The real SDK, until the test ends. */
export function startSdk(config: TracerConfig = {}) {
  const exporter = new InMemorySpanExporter()
  const spanProcessors = [new SimpleSpanProcessor(exporter)]
  const tracerProvider = new BasicTracerProvider({ ...config, spanProcessors })
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
  onTestFinished(() => context.disable())
  const tracer = tracerProvider.getTracer('shop')
  const spans = () => exporter.getFinishedSpans()
  return {
    options: { tracerProvider },
    spans,
    named: (name: string) => spans().filter((span) => span.name === name),
    childrenOf: (parent: ReadableSpan) =>
      spans().filter((span) => span.parentSpanContext?.spanId === parent.spanContext().spanId),
    within: <T>(name: string, run: () => Promise<T>): Promise<T> =>
      tracer.startActiveSpan(name, (span) => run().finally(() => span.end())),
  }
}
