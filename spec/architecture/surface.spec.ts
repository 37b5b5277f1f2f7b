import ts from 'typescript'
import { expect, it } from 'vitest'
import { LIBRARY } from '../../tools/build/entries.ts'
import { surfaceOf } from './surface.ts'

it('surface.txt lists the exports and options of each entry point: to update it, see CONTRIBUTING.md', async () => {
  const { config } = ts.readConfigFile('tsconfig.json', ts.sys.readFile) as { config: unknown }
  const { options } = ts.parseJsonConfigFileContent(config, ts.sys, process.cwd())
  const program = ts.createProgram(Object.values(LIBRARY), options)
  const lists = Object.entries(LIBRARY).map(([entry, source]) => surfaceOf(program, entry, source))
  await expect(lists.join('\n')).toMatchFileSnapshot('surface.txt')
})
