import { isBounded } from './boundedStaleness.ts'
import { linearizable } from '../linearizability/linearizability.ts'
import type { Operation } from '../linearizability/operation.ts'
import type { CheckerFactory } from '../observation.ts'

/**
 * The responses that clients got are linearizable: one order of the operations explains them all, with each
 * operation at an instant between its call and its response. A history too complex to decide counts as a
 * violation.
 */
export const linearizableHistory: CheckerFactory = (violate) => {
  const history = new Map<number, Operation>()
  // Count observations instead of milliseconds, to order operations of the same millisecond.
  let order = 0
  return {
    name: 'linearizability',
    observe: (seen) => {
      order++
      // `boundedStaleness` checks gets that may return old values.
      if (seen.type === 'invoked' && !isBounded(seen.request)) {
        const { client, operation, request } = seen
        const response = { type: 'unknown' } as const
        history.set(operation, { client, request, invoked: order, returned: undefined, response })
      }
      if (seen.type === 'returned') {
        const invoked = history.get(seen.operation)
        const { response } = seen
        if (invoked !== undefined) {
          history.set(seen.operation, { ...invoked, returned: order, response })
        }
      }
      if (seen.type !== 'ended') return
      const verdict = linearizable([...history.values()])
      if (verdict.type === 'linearizable') return
      violate(`${verdict.type} on key ${verdict.key}: ${verdict.message}`)
    },
  }
}
