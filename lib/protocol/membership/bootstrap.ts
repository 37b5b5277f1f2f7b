import { initialConfiguration } from '../members.ts'
import { patchTurn, update, type Turn } from '../turn.ts'
import type { InitialMembers } from '../types.ts'

/** A server that started without members goes on as if its option `members` had named these. */
export function bootstrap(turn: Turn, { voters, addresses }: InitialMembers): Turn {
  const { state } = turn
  if (state.config.members.voters.length > 0) return turn
  const members = initialConfiguration(voters, addresses)
  const named = patchTurn(turn, { state: { ...state, config: { ...state.config, members } } })
  if (state.log.lastIndex > 0) return named
  return update(named, {
    configurations: [members],
    cluster: { initialMembers: members },
    lastContact: turn.at,
  })
}
