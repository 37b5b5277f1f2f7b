import { from, type Observable, type OperatorFunction } from 'rxjs'
import { kindOf } from '../../../lib/contracts/shape.ts'
import { InvariantError } from '../../../lib/protocol/errors.ts'
import type { Notice } from '../../../lib/protocol/storage.ts'

type Source = 'storage' | 'transport'

const EXAMPLES = { storage: 'memory()', transport: 'tcp(options)' }

/** Calls an adapter. Throws `InvariantError` if it is no operator. */
export function outputOf<In, Out>(
  source: Source,
  adapter: OperatorFunction<In, Out>,
  input$: Observable<In>,
): Observable<Out> {
  const output$ = adapter(input$)
  if (typeof output$?.subscribe === 'function') return from(output$)
  throw new InvariantError(
    `the ${source} has returned ${kindOf(output$)}, not an Observable: pass an operator, such as the result of \`${EXAMPLES[source]}\``,
  )
}

/** Stands in for a value that the node can do without. */
export const droppedValue = (source: Source, fault: string): Notice => ({
  type: 'notice',
  source,
  code: 'value-dropped',
  message: `the ${source} has emitted an invalid value, which this server drops: ${fault}`,
})
