import { Command, type ParseOptionsResult } from 'commander'

/** Names a misspelt option. Commander would first miss the required one that was meant. */
export class SpellingFirstCommand extends Command {
  override createCommand(name?: string): Command {
    return new SpellingFirstCommand(name)
  }

  override parseOptions(args: string[]): ParseOptionsResult {
    const parsed = super.parseOptions(args)
    if (parsed.unknown.length > 0 && this.commands.length === 0)
      for (const option of this.options) option.makeOptionMandatory(false)
    return parsed
  }
}
