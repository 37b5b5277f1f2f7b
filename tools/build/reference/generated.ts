import { readFileSync } from 'node:fs'
import { format, resolveConfig } from 'prettier'
import { withOptionTables } from './optionTables.ts'
import { withFlags, withLibraryDefaults, withNames, withRangesAndDefaults } from './sources.ts'

/** Each file with generated parts, and how to renew them. A file can depend on those before it. */
export const GENERATED: Readonly<Record<string, (text: string) => string | Promise<string>>> = {
  'lib/options/options.ts': withRangesAndDefaults,
  'lib/options/names.ts': withNames,
  'docs/reference/options.md': withOptionTables,
  'kv/tuning.ts': withFlags,
  'kv/cli/serve/libraryDefaults.ts': withLibraryDefaults,
  // The program loads only now, because its help texts hold the defaults from above.
  'docs/reference/command-line.md': async (text) =>
    (await import('./flagTables.ts')).withFlagTables(text),
}

/** Returns the text that a file should have. */
export async function generate(path: string, text = readFileSync(path, 'utf8')): Promise<string> {
  return format(await GENERATED[path]!(text), { ...(await resolveConfig(path)), filepath: path })
}
