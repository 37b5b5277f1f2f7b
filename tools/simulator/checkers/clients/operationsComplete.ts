import type { CheckerFactory, Request, Response } from '../observation.ts'

/**
 * Each operation gets exactly one response of the right kind, and gets it before the end of a run whose
 * faults have ended. A client has one operation open at a time.
 */
export const operationsComplete: CheckerFactory = (violate) => {
  const known = new Set<number>()
  const open = new Map<number, { readonly operation: number; readonly request: Request }>()
  let isHealed = false
  return {
    name: 'operations complete',
    observe: (seen) => {
      if (seen.type === 'healed') isHealed = true
      if (seen.type === 'invoked') {
        const { client, operation, request } = seen
        const before = open.get(client)
        if (known.has(operation)) violate(`operation ${operation} was invoked twice`)
        if (before !== undefined) {
          violate(`client ${client} invoked ${operation} while ${before.operation} was open`)
        }
        known.add(operation)
        open.set(client, { operation, request })
      }
      if (seen.type === 'returned') {
        const { client, operation, response } = seen
        const asked = open.get(client)
        if (asked?.operation !== operation) {
          violate(`client ${client} got a response to operation ${operation}, which is not open`)
          return
        }
        open.delete(client)
        if (!matches(asked.request, response)) {
          violate(`a ${asked.request.type} got the response ${JSON.stringify(response)}`)
        }
      }
      if (seen.type !== 'ended' || !isHealed) return
      for (const [client, { operation, request }] of open) {
        violate(`operation ${operation} of client ${client}, a ${request.type}, got no response`)
      }
    },
  }
}

function matches({ type }: Request, response: Response): boolean {
  if (response.type !== 'ok') return true
  return 'swapped' in response === (type === 'cas') && (type === 'get' || !('value' in response))
}
