import type { Command } from 'commander'
import type { Setting } from '../../serveOptions.ts'
import { addConfiguration } from './configuration.ts'
import { findDoubts, findObstacle } from './configuration/obstacles.ts'
import { withOrigin } from './configuration/readSettings.ts'
import type { Io } from '../../../cli/io.ts'
import { printable, printableJson } from '../../../extensions/admin/printable.ts'

export function addConfigCommand(program: Command, io: Io): void {
  const command = program
    .command('config')
    .description('work with the configuration of a server')
    .command('check [file]')
    .description(
      "check the settings of 'serve', and print where each comes from; takes all its options",
    )
  const readConfiguration = addConfiguration(command)
  for (const option of command.options) option.hideHelp()
  command.option('--json', 'print JSON')
  command.action(async (file: string | undefined, { json }: { readonly json?: true }) => {
    if (file !== undefined) command.parseOptions(['--config', file])
    const { options, warnings: ofSources } = await readConfiguration()
    const { settings = [] } = options
    const obstacle = findObstacle(options)
    if (obstacle !== undefined) command.error(`error: ${printable(withOrigin(obstacle, settings))}`)
    const warnings = [...ofSources, ...findDoubts(options).map((it) => withOrigin(it, settings))]
    if (json) return io.out(`${printableJson(JSON.stringify({ settings, warnings }))}\n`)
    for (const warning of warnings) io.err(`warning: ${printable(warning)}\n`)
    io.out(`${formatSettings(settings)}the configuration is valid\n`)
  })
}

function formatSettings(settings: readonly Setting[]): string {
  const padded = (setting: Setting, column: keyof Setting): string =>
    setting[column].padEnd(Math.max(...settings.map((it) => it[column].length)))
  return settings
    .map((it) => `${printable(`${padded(it, 'name')}  ${padded(it, 'value')}  ${it.origin}`)}\n`)
    .join('')
}
