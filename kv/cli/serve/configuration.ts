import type { Command } from 'commander'
import { ConfigError } from 'rxraft'
import { checkOptions } from '../../serve.ts'
import type { ServeOptions } from '../../serveOptions.ts'
import { ignoredVariable } from './archiveFlags.ts'
import { readSettings, withOrigin } from './configuration/readSettings.ts'
import { SettingError } from './configuration/settingError.ts'
import { fromCommandLine, unknownVariables, variableOf } from './configuration/sources.ts'
import { formatConfigError } from '../../flags.ts'
import { printable } from '../../../extensions/admin/printable.ts'
import { serveFlags, toServeOptions, type Flags } from './serveFlags.ts'

/** The checked options of a server. */
export interface Configuration {
  readonly flags: Flags
  readonly options: ServeOptions
  readonly warnings: readonly string[]
}

export const REQUIRED = ['id', 'data', 'listen', 'http']
const REQUIRED_OF_REPLICA = ['data', 'http']

/**
 * Gives a command the options of a server. Its action calls the returned function, which reads all
 * sources, and ends the program if a setting is wrong.
 */
export function addConfiguration(command: Command): () => Promise<Configuration> {
  const known = serveFlags()
  for (const option of known) command.addOption(option)
  const typed = fromCommandLine(command)
  const exit = (message: string): never => command.error(`error: ${printable(message)}`)
  return async () => {
    const settings = await readSettings(command, typed).catch((error: unknown) => {
      if (error instanceof SettingError) return exit(error.message)
      throw error
    })
    const unknown = unknownVariables(known)
    const misspelt = unknown.filter(({ isMisspelt }) => isMisspelt)
    if (misspelt.length > 0) exit(misspelt.map(({ message }) => message).join('. '))
    const warnings = unknown.map(({ message }) => message)
    const fail = (message: string): never =>
      exit([withOrigin(message, settings), ...warnings].join('. '))
    const required = command.getOptionValue('discover') ? REQUIRED_OF_REPLICA : REQUIRED
    const missing = required.find((name) => command.getOptionValue(name) === undefined)
    if (missing !== undefined) fail(formatMissing(missing))
    const flags = command.opts<Flags>()
    const ignored = ignoredVariable(flags, warnings)
    if (ignored !== undefined) fail(ignored)
    const options = { ...toServeOptions(flags, fail), settings }
    try {
      checkOptions(options)
    } catch (error) {
      if (error instanceof ConfigError) fail(formatConfigError(error))
      throw error
    }
    return { flags, options, warnings }
  }
}

const formatMissing = (name: string): string =>
  `option '--${name}' is missing: give it as a flag, as ${variableOf(name)}, or as "${name}" in the configuration file`
