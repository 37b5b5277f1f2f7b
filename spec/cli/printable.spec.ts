import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { printable, printableJson, shellWord } from '../../extensions/admin/printable.ts'

it.each([
  ['plain text, ünïcödé 字 👍', 'plain text, ünïcödé 字 👍'],
  ['a\tb\nc\r', String.raw`a\tb\nc\r`],
  ['\u001b[2J', String.raw`\x1b[2J`],
  ['\u009b2J\u007f', String.raw`\x9b2J\x7f`],
  ['\u202egnp.exe', String.raw`\u202egnp.exe`],
  ['half \ud83d', String.raw`half \ud83d`],
  [String.raw`C:\temp`, String.raw`C:\temp`],
])('%j is printed as %s', (text, shown) => {
  expect(printable(text)).toBe(shown)
})

it('allowed characters are not escaped', () => {
  expect(printable('a\tb\n\u0007', '\t\n')).toBe('a\tb\n\\x07')
})

it('escaped JSON keeps its meaning', () => {
  const value = { 'a\u009b2J': '\u202e\u001b"\\' }
  const json = printableJson(JSON.stringify(value))
  expect(json).toBe(String.raw`{"a\u009b2J":"\u202e\u001b\"\\"}`)
  expect(JSON.parse(json)).toEqual(value)
})

it('shellWord() returns one word for a shell', () => {
  const texts = ["it's", 'a b', 'a\nb', "\u001b[2J' \\n", '\u202egnp']
  const command = `printf '%s|' ${texts.map(shellWord).join(' ')}`
  expect(printable(command)).toBe(command)
  const env = { PATH: process.env['PATH'], LC_ALL: 'C.UTF-8' }
  const printed = execFileSync('bash', ['--norc', '-c', command], { env, input: '' })
  expect(printed.toString()).toBe(texts.map((text) => `${text}|`).join(''))
})
