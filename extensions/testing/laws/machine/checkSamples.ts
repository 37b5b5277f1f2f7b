import { ConfigError } from '../../../../lib/protocol/errors.ts'
import { findRule, rulesOf } from '../../../../lib/support/commandRules.ts'
import { entriesOf, type MachineSamples, type Replica } from './replica.ts'

const UNKNOWN_QUERY = /^TypeError: (there is no query|the query has no type)/

/** Throws for samples that reach no handler, or never show the state. They would be equal on all servers. */
export async function checkSamples<C>(
  replica: Replica<C>,
  samples: MachineSamples<C, unknown>,
): Promise<void> {
  const { queries = [] } = samples
  if (queries.length > 0 && replica.machine.query === undefined)
    throw new ConfigError('queries', queries, 'left out, because the machine has none')
  const entries = entriesOf(samples)
  const errors: unknown[] = []
  for (const entry of entries) {
    findRule(rulesOf(replica.machine) ?? {}, entry.command)
    await replica.apply([entry])
    for (const query of queries) {
      try {
        await replica.query(query)
      } catch (error) {
        if (UNKNOWN_QUERY.test(String(error))) throw error
        errors.push(error)
      }
    }
  }
  if (errors.length < entries.length * queries.length) return
  if (errors.length > 0) throw errors[0]
  if (replica.state === undefined && (await replica.fingerprint()) === undefined)
    throw new ConfigError(
      'queries',
      samples.queries,
      'at least one, because nothing else shows the state',
    )
}
