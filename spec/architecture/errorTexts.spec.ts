import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'

const ROOT = new URL('../../', import.meta.url)
const FOLDERS = ['extensions/coordination', 'kv/coordination']

const TEXT = String.raw`(\bmessage|\b(String|messageOf)\((error|cause|reason)\))`
const MATCHES_TEXT = new RegExp(
  [
    String.raw`${TEXT}\s*\??\.(includes|startsWith|endsWith|indexOf|match|search)\(`,
    String.raw`\.(test|exec)\(\s*[\w.?]*${TEXT}`,
    String.raw`(?<!typeof [\w.?]*)${TEXT} [!=]== '[^']`,
  ].join('|'),
)

it('in coordination, only the file for refusals matches the text of an error', () => {
  const files = FOLDERS.flatMap((folder) =>
    readdirSync(new URL(folder, ROOT), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .map((name) => `${folder}/${name}`),
  )
  const matching = files.filter((file) =>
    MATCHES_TEXT.test(readFileSync(new URL(file, ROOT), 'utf8')),
  )
  expect(matching).toEqual(['extensions/coordination/client/refusals.ts'])
})

it.each([
  ["error.message.includes('full')", true],
  ['FULL.test(error.message)', true],
  ["String(error).startsWith('full')", true],
  ["error.message === 'full'", true],
  ["typeof error.message === 'string'", false],
  ['warn(error.message)', false],
])('%s matches the text of an error: %s', (code, expected) => {
  expect(MATCHES_TEXT.test(code)).toBe(expected)
})
