import type { BlockedConsumer } from '../report.ts'
import type { Situation } from './members.ts'

/** A pause holds on all servers. Commits that a server lacks block a consumer only if that server leads. */
export const blockedConsumersOf = ({ source }: Situation): readonly BlockedConsumer[] =>
  (source.facts.blockedConsumers ?? []).filter(
    ({ state }) => state === 'paused' || source.roles.at(-1)?.role === 'leader',
  )

/** Indexes have no commas here, because operators copy them into a command. */
export const whyBlocked = ({ name, state, blockedAt }: BlockedConsumer): string =>
  state === 'paused'
    ? `${name} is paused: three leaders ended while they handled entry ${blockedAt}.`
    : `${name} is behind: the leader lacks its commits up to entry ${blockedAt}.`
