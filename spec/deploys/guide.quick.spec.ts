import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { guideTable } from './guideTable.ts'

const PAGE = new URL('../../docs/reference/deploy-checks.md', import.meta.url)

const withoutPadding = (table: string): string =>
  table.replace(/ +/g, ' ').replace(/(?<=\| )-+(?= \|)/g, '-')

it('the reference on deploys has the table of all edits', () => {
  const table = guideTable()
  const [head] = table.split('\n')
  const blocks = readFileSync(PAGE, 'utf8').split(/\n{2,}/)
  const found = blocks.map(withoutPadding).find((block) => block.startsWith(head!))
  expect(found?.trim(), `put this table into the page, and format it:\n\n${table}\n\n`).toBe(table)
})
