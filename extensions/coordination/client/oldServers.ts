// Released servers say only in words what they lack. No other file of coordination may match the text of an error.

import { catchError } from 'rxjs'
import { ConfigError, isRaftError } from 'rxraft'
import { RULES } from '../protocol.ts'

const LAST_WITHOUT: Record<number, string> = {
  [RULES.fourth]: '0.5',
  [RULES.fifth]: '0.6',
  [RULES.sixth]: '0.7',
}

export const oldRules = (wanted: number): ConfigError =>
  new ConfigError(
    "the version of the cluster's coordination",
    wanted === RULES.first ? '0.2' : `${LAST_WITHOUT[wanted] ?? '0.3'} or earlier`,
    'a later one for this call: upgrade every member, and start or remove those that are down',
  )

const REFUSALS: readonly (readonly [text: RegExp, explain: () => ConfigError])[] = [
  [/type is "laterJobs"/, () => oldRules(RULES.first)],
  [/type is "jobByOnce"/, () => oldRules(RULES.third)],
  [/type is "storedSchedule/, () => oldRules(RULES.fourth)],
  [
    /a key should be a text|should be 'get' or 'list'|a prefix should be a string/,
    () => new ConfigError('the version of rxraft serve', '0.1', '0.2 or later on every member'),
  ],
  [
    /no topics to watch/,
    () =>
      new ConfigError(
        'watch of serveClients',
        undefined,
        'serveCoordination(node).watch on every server',
      ),
  ],
]

/** Replaces the refusal of a server with what its operator can do about it. */
export const explainRefusals = catchError<unknown, never>((error: unknown) => {
  const row = isRaftError(error) && REFUSALS.find(([text]) => text.test(error.message))
  throw row ? row[1]() : error
})

const FOURTH_COMMANDS = /^.{0,80}?type is "(setMaxRunning|(set|setBounded|run|delete)Schedule)"/

/** Whether earlier rules have refused a command of the fourth, or of later ones. */
export const lacksFourthRules = (error: unknown): boolean =>
  error instanceof Error && FOURTH_COMMANDS.test(error.message)
