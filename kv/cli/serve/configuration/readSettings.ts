import type { Command, Option } from 'commander'
import { messageOf } from 'rxraft'
import type { Setting } from '../../../serveOptions.ts'
import { isRepeatable, parseBoolean } from '../../../../cli/optionParsers.ts'
import { nameOf } from './optionNames.ts'
import { SettingError } from './settingError.ts'
import { COMMAND_LINE, fromEnvironment, fromFile, type Assignment } from './sources.ts'

const INITIAL = ['member', 'priority', 'existing']

/** What an option replaces in weaker sources, so that a new server can use the cluster's file. */
const REPLACED = new Map([
  ['join', [...INITIAL, 'discover', 'voters', 'bootstrap', 'dns-server']],
  ['discover', [...INITIAL, 'join', 'learner']],
])

/**
 * Completes the options of a parsed command from the environment and the configuration file. Each
 * option comes from the first source that has it. Throws `SettingError`.
 */
export async function readSettings(
  command: Command,
  typed: readonly Assignment[],
): Promise<readonly Setting[]> {
  const { options } = command
  const given = overlay(typed, fromEnvironment(options))
  const path = given.findLast(({ option }) => option.name() === 'config')?.text
  const all = path === undefined ? given : overlay(given, await fromFile(options, path))
  // Commander has parsed the command line already.
  for (const assignment of all.slice(typed.length)) assign(command, assignment)
  checkConflicts(all.filter(({ option }) => command.getOptionValue(option.attributeName())))
  return options.flatMap((option) => {
    const own = all.filter((assignment) => assignment.option === option)
    const inForce = isRepeatable(option) ? own : own.slice(-1)
    return inForce.map(({ text, origin }) => ({ name: option.name(), value: text, origin }))
  })
}

function overlay(stronger: readonly Assignment[], weaker: readonly Assignment[]): Assignment[] {
  const names = stronger.map(({ option }) => nameOf(option))
  const replaced = names.flatMap((name) => [name, ...(REPLACED.get(name) ?? [])])
  return [...stronger, ...weaker.filter(({ option }) => !replaced.includes(nameOf(option)))]
}

function assign(command: Command, { option, text, origin }: Assignment): void {
  try {
    command.setOptionValue(option.attributeName(), parseValue(command, option, text))
  } catch (error) {
    throw new SettingError(origin, `option '--${option.name()}' is invalid: ${messageOf(error)}`)
  }
}

/** Returns what commander would make of the same flag. */
function parseValue(command: Command, option: Option, text: string): unknown {
  if (option.required) {
    return option.parseArg?.<unknown>(text, command.getOptionValue(option.attributeName())) ?? text
  }
  if (parseBoolean(text) !== option.negate) return true
  const hasNegation = command.options.some((it) => it.negate && nameOf(it) === nameOf(option))
  return hasNegation ? false : undefined
}

/** Commander checks only the command line for conflicts. */
function checkConflicts(all: readonly Assignment[]): void {
  for (const { option, origin } of all) {
    const { conflictsWith } = option as Option & { readonly conflictsWith: readonly string[] }
    const other = all.find((it) => conflictsWith.includes(it.option.attributeName()))
    if (other === undefined) continue
    throw new SettingError(
      origin,
      `option '--${option.name()}' cannot be used with '--${other.option.name()}' (${other.origin}): remove one`,
    )
  }
}

/** Begins an error with the file and line, or the variable, of the first setting that it names. */
export function withOrigin(message: string, settings: readonly Setting[]): string {
  // The library names a related option with its value, as in "twice the heartbeat (100)".
  const names = message.match(/(?<=--)[a-z-]+|[a-z]+(?= \(\d)/g) ?? []
  const files = settings.filter(({ value }) => /[/\\]/.test(value) && message.includes(value))
  const [first] = [...names.flatMap((name) => settings.filter((it) => it.name === name)), ...files]
  return first === undefined || first.origin === COMMAND_LINE
    ? message
    : `${first.origin}: ${message}`
}
