// Released servers say only in words what they lack. No other file of coordination may match the text of an error.

import { catchError } from 'rxjs'
import { ConfigError, isRaftError } from 'rxraft'
import { lastReleaseWithout, type Rule } from '../rules.ts'

export const oldRules = (rule: Rule): ConfigError =>
  new ConfigError(
    "the version of the cluster's coordination",
    lastReleaseWithout(rule),
    'a later one for this call: upgrade every member, and start or remove those that are down',
  )

const REFUSALS: readonly (readonly [text: RegExp, explain: () => ConfigError])[] = [
  [/type is "laterJobs"/, () => oldRules('laterJobs')],
  [/type is "jobByOnce"/, () => oldRules('jobsByOnce')],
  [/type is "storedSchedule/, () => oldRules('storedSchedules')],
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

/** Whether the machine has refused a command whose rule comes only on request. */
export const lacksRequestedRule = (error: unknown): boolean =>
  error instanceof Error && FOURTH_COMMANDS.test(error.message)
