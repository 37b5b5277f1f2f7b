import { checkNames } from '../../../operators/options/names.ts'
import { answerOf, readOf } from '../../../operators/support/answerOf.ts'
import { AwaitWatch } from '../../../operators/support/awaitWatch.ts'
import type { Deadlines } from '../../../operators/support/deadlines.ts'
import { isInProduction } from '../../../operators/support/production.ts'
import type { AwaitableClient, Client } from './typedClient.ts'

/** Adds `client.apply` and `client.read`. In development, warns of a cold call that is awaited. */
export function withPromises<C, R, Q, A>(
  client: Client<C, R, Q, A>,
  deadlines: Deadlines,
  isStrict: boolean | undefined,
): Client<C, R, Q, A> & AwaitableClient<C, R, Q, A> {
  const [propose, query] = [client.propose.bind(client), client.query.bind(client)]
  const promises: AwaitableClient<C, R, Q, A> = {
    apply: (command, options) =>
      answerOf(() => {
        checkNames('client.apply', options, isStrict)
        return propose(command, { timeout: options?.timeout, project: resultOf })
      }, options?.signal),
    read: readOf(query),
  }
  if (!(isStrict ?? !isInProduction())) return { ...client, ...promises }
  const watch = new AwaitWatch(deadlines, (message) => console.warn(`rxraft: ${message}`))
  return {
    ...client,
    ...promises,
    propose: watch.watch('client.propose', 'await client.apply() instead', propose),
    query: watch.watch('client.query', 'await client.read() instead', query),
    close: () => {
      watch.stop()
      client.close()
    },
  }
}

const resultOf = <R>({ result }: { readonly result: R }): R => result
