/** Observes jobs for a tracing library. `jobTracer()` of `rxraft/opentelemetry` makes one. */
export interface JobTracer {
  /** Calls `send` at once, with the text to store with the jobs: at most 1,024 characters. */
  add<T>(queue: string, count: number, send: (trace: string | undefined) => Promise<T>): Promise<T>
  /** Calls `run` at once, in the context for the handler. The worker calls `end` when the attempt is over. */
  attempt(
    queue: string,
    job: { readonly id: number; readonly attempt: number; readonly trace: string | undefined },
    run: (end: (failure?: { readonly error: unknown }) => void) => void,
  ): void
}
