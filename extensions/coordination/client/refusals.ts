// Servers say only in words what they lack. No other file of coordination may match the text of an error.

import { catchError } from 'rxjs'
import { ConfigError, isRaftError } from 'rxraft'
import { lastReleaseWithout, type Rule } from '../rules.ts'

export const oldRules = (rule: Rule): ConfigError =>
  new ConfigError(
    "the version of the cluster's coordination",
    lastReleaseWithout(rule),
    'a later one for this call: upgrade every member, and start or remove those that are down',
  )

/** Replaces the refusal of a server with what its operator can do about it. */
export const explainRefusals = catchError<unknown, never>((error: unknown) => {
  if (!isRaftError(error) || !error.message.includes('no topics to watch')) throw error
  throw new ConfigError(
    'watch of serveClients',
    undefined,
    'serveCoordination(node).watch on every server',
  )
})

const FOURTH_COMMANDS = /^.{0,80}?type is "(setMaxRunning|(set|setBounded|run|delete)Schedule)"/

/** Whether the machine has refused a command whose rule comes only on request. */
export const lacksRequestedRule = (error: unknown): boolean =>
  error instanceof Error && FOURTH_COMMANDS.test(error.message)
