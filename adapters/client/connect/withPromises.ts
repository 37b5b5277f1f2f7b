import type { SchedulerLike } from 'rxjs'
import { checkNames } from '../../../lib/options/names.ts'
import { answerOf, readOf } from '../../../lib/support/answerOf.ts'
import { AwaitWatch } from '../../../lib/support/awaitWatch.ts'
import type { Deadlines } from '../../../lib/support/deadlines.ts'
import { paceRetries } from '../../../lib/support/paceRetries.ts'
import { isInProduction } from '../../../lib/support/production.ts'
import type { AwaitableClient, Client } from './typedClient.ts'

/** Milliseconds between the attempts of a call that keeps failing, as on a closed client. */
const RETRY_PAUSE = 50

/** Adds `client.apply` and `client.read`, and paces the retries of cold calls. In development, warns of a cold call that is awaited. */
export function withPromises<C, R, Q, A>(
  client: Client<C, R, Q, A>,
  deadlines: Deadlines,
  scheduler: SchedulerLike,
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
  const paced: Pick<Client<C, R, Q, A>, 'propose' | 'query'> = {
    propose: (command, options) => paceRetries(propose(command, options), RETRY_PAUSE, scheduler),
    query: (question, options) => paceRetries(query(question, options), RETRY_PAUSE, scheduler),
  }
  if (!(isStrict ?? !isInProduction())) return { ...client, ...promises, ...paced }
  const watch = new AwaitWatch(deadlines, (message) => console.warn(`rxraft: ${message}`))
  return {
    ...client,
    ...promises,
    propose: watch.watch('client.propose', 'await client.apply() instead', paced.propose),
    query: watch.watch('client.query', 'await client.read() instead', paced.query),
    close: () => {
      watch.stop()
      client.close()
    },
  }
}

const resultOf = <R>({ result }: { readonly result: R }): R => result
