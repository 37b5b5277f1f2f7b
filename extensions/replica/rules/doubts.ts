import { listedIds, silentAddresses } from './bootstrap.ts'
import type { ReplicaState } from './state.ts'

/** Harmless reasons why a replica may not see the others: rule 16 of docs/internals/replicas.md. */

export interface Doubt {
  readonly cause: string
  /** Loses no data, whatever the truth is. */
  readonly remedy: string
}

export const CHECK =
  'Check that all replicas run, reach each other, and have the same `secret` and `cluster`'

const CHECK_NAME =
  'Check the name and its DNS server. It must also list replicas that are not ready'

const NEXT_STEP =
  'If a disk is lost, start a new replica in its place: once all answer, this message has the next step'

const SET_DISCOVER =
  'Set `discover`. A single server needs its data in `directory`, unless it may bootstrap'

export const list = (names: readonly string[]): string =>
  names.slice(0, 5).join(', ') + (names.length > 5 ? ` and ${names.length - 5} more` : '')

/** Why this replica may not see all that run, if it expects so many. */
export const doubtOf = (state: ReplicaState, expected: number): Doubt | undefined =>
  lookupDoubt(state) ?? silenceDoubt(state) ?? countDoubt(state, expected)

export function lookupDoubt({ settings, lookup }: ReplicaState): Doubt | undefined {
  if (settings.isAlone) return { cause: '`discover` is not set', remedy: SET_DISCOVER }
  if (lookup === undefined)
    return { cause: 'the lookup of `discover` has no result yet', remedy: CHECK_NAME }
  if (lookup.failure === undefined) return undefined
  return { cause: `the lookup of \`discover\` fails: ${lookup.failure}`, remedy: CHECK_NAME }
}

export function silenceDoubt(state: ReplicaState): Doubt | undefined {
  const silent = silentAddresses(state)
    .sort()
    .map((address) => {
      const failure = state.probes.get(address)?.failure
      return failure === undefined ? address : `${address} (${failure})`
    })
  if (silent.length === 0) return undefined
  return { cause: `no answer comes from ${list(silent)}`, remedy: `${CHECK}. ${NEXT_STEP}` }
}

function countDoubt(state: ReplicaState, expected: number): Doubt | undefined {
  const { length } = listedIds(state)
  if (length >= expected) return undefined
  return {
    cause: `\`discover\` lists ${length} of ${expected} replicas`,
    remedy: `Start all replicas, and check that \`discover\` lists them, also before they are ready. ${NEXT_STEP}`,
  }
}
