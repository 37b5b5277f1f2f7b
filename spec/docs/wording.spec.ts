import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { documents } from './blocks.ts'

const manual = documents().filter((file) => /^(README|docs\/(guide|operate)\/)/.test(file))

const found = (pattern: RegExp): string[] =>
  manual.flatMap((file) =>
    [...readFileSync(file, 'utf8').matchAll(pattern)].map(([text]) => `${file}: ${text}`),
  )

it.each([
  ['commit', /\b(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{7}\b/g],
  ['seal', /\bseal(s|ed|ing)?\b/gi],
  [
    'older release',
    /\b(rxraft|release|version|servers? of|from) 0\.[1-3](?![.\d]*\d| (m?s|to)\b)/gi,
  ],
])('the guide and the pages on operating name no %s', (_, pattern) => {
  expect(found(pattern)).toEqual([])
})

it('the manual installs the file that `npm pack` writes, because rxraft is not on npm', () => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }
  expect(found(/npm (install|i)( [\w@/-]+)* rxraft(?![\w-])/g)).toEqual([])
  expect(found(/rxraft-[\d.]+tgz/g).filter((it) => !it.endsWith(`-${version}.tgz`))).toEqual([])
})
