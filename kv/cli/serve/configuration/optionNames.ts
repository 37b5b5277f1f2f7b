import { Command, type Option } from 'commander'
import { messageOf } from 'rxraft'

/** Name of an option in a file: `max-value` for `--max-value`, and `forward` for `--no-forward`. */
export const nameOf = (option: Option): string => option.name().replace(/^no-/, '')

/** Finds the option that `max-value`, `max_value`, `maxValue` or `MAX_VALUE` means. */
export const optionNamed = (options: readonly Option[], name: string): Option | undefined =>
  options.find((option) => lettersOf(option.name()) === lettersOf(name))

const lettersOf = (name: string): string => name.replace(/[-_]/g, '').toLowerCase()

/** The option that a name may mean: it is misspelt, or has a last word too many or too few. */
export function similarName(options: readonly Option[], name: string): string | undefined {
  const shorter = () => optionNamed(options, name.replace(/[-_][a-z]+$/i, ''))
  const longer = () => optionNamed(options, `${name}-file`)
  return longer()?.name() ?? guessName(options, name) ?? shorter()?.name()
}

/** Commander reveals its guess only in an error. */
function guessName(options: readonly Option[], name: string): string | undefined {
  const command = new Command()
    .exitOverride()
    .helpOption(false)
    .configureOutput({ writeErr: () => undefined })
  for (const option of options) command.option(`--${option.name()}`)
  try {
    command.parse([`--${name.replaceAll('_', '-').toLowerCase()}`], { from: 'user' })
    return undefined
  } catch (error) {
    return /Did you mean (?:one of )?--([\w-]+)/.exec(messageOf(error))?.[1]
  }
}
