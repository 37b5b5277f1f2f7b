import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { createLogger, type LogFlags } from '../../../kv/cli/serve/logger.ts'
import { levelOf } from 'rxraft/internal'
import { CODES } from '../../../node/notices/codes.ts'
import { logLine } from '../../../extensions/admin/monitoring/logLine.ts'

function logged(flags: Omit<LogFlags, 'id'>): string[] {
  const written: string[] = []
  const log = createLogger({ id: 'a', ...flags }, (text) => written.push(text))
  log({ ...logLine('role-changed', 'is a follower'), term: 7 })
  log({ ...logLine('peer-refused', 'one\ntwo\u009b'), peer: 'b' })
  log({ ...logLine('stopped', 'stopped'), level: 'info' })
  return written.map((text) => text.replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/, 'TIME'))
}

it('each line of text has time, level, term, event and server, and stays one line', () => {
  expect(logged({ logFormat: 'text', logLevel: 'info' })).toEqual([
    'TIME warn  term=7 event=peer-refused a: one\\ntwo\\x9b\n',
    'TIME info  term=7 event=stopped a: stopped\n',
  ])
})

it('a JSON log has one object a line, from its level on', () => {
  expect(logged({ logFormat: 'json', logLevel: 'warn' })).toEqual([
    '{"time":"TIME","level":"warn","server":"a","term":7,"event":"peer-refused","message":"one\\ntwo\\u009b","peer":"b"}\n',
  ])
  expect(logged({ logFormat: 'json', logLevel: 'debug' })).toHaveLength(3)
})

it('the docs list each event of a server with its level', () => {
  const rows = readFileSync('docs/reference/log-events.md', 'utf8').matchAll(/^\| (`.*?)\| (\w+)/gm)
  const listed = new Map(
    [...rows].flatMap(([, codes, level]) =>
      codes!.match(/[a-z-]+/g)!.map((code) => [code, level] as const),
    ),
  )
  const levels = Object.keys(CODES).map((code) => [code, levelOf({ code })] as const)
  expect(listed).toEqual(new Map(levels))
})

it('the table of levels has each code that a source reports', () => {
  const reported = /(?<=\b(?:logLine|report|notice)\(\s*'|'engine',\s+code: ')[a-z-]+(?=',)/g
  const used = [
    'operators',
    'node',
    'adapters',
    'extensions/archive',
    'extensions/replica',
    'extensions/admin',
    'kv',
    'cli',
  ].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .flatMap((file) => readFileSync(`${folder}/${file}`, 'utf8').match(reported) ?? []),
  )
  expect(used).toContain('command-failed')
  expect(used.filter((code) => !(code in CODES))).toEqual([])
})
