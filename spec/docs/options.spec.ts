import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { rxraft } from '../kv/rxraft.ts'

/** Returns the names that `--help` lists under a heading. */
function listed(help: string, heading: string): string[] {
  const [, section = ''] = help.split(`\n${heading}:\n`)
  const lines = section.split('\n\n')[0]!.split('\n')
  return lines.filter((line) => /^ {2}\S/.test(line)).map((line) => line.trim())
}

/** Options of every command. The page lists them once. */
const COMMON = ['--help', '--json', '--servers']

/** Options of every command that connects to servers. */
const ASKING = ['--token-file', '--tls-ca', '--tls-cert', '--tls-key']

/** Returns each command of the program with its options. */
async function commands(...path: string[]): Promise<[command: string, options: string[]][]> {
  const { out } = await rxraft(...path, '--help')
  const inner = listed(out, 'Commands')
    .map((line) => line.split(/[ |]/)[0]!)
    .filter((name) => name !== 'help')
  if (inner.length > 0) {
    return (await Promise.all(inner.map((name) => commands(...path, name)))).flat()
  }
  const options = listed(out, 'Options').flatMap((line) => /--[a-z-]+/.exec(line)?.[0] ?? [])
  const isDocumented = options.includes('--servers') ? [...COMMON, ...ASKING] : COMMON
  return [[path.join(' '), options.filter((option) => !isDocumented.includes(option)).sort()]]
}

const document = readFileSync(
  new URL('../../docs/reference/command-line.md', import.meta.url),
  'utf8',
)

/** Returns the rows of all tables under a heading, as cells. */
function rowsOf(heading: string): string[][] {
  const section = document.split(`\n## ${heading}\n`)[1]?.split(/\n## /)[0] ?? ''
  const rows = section.split('\n').filter((line) => line.startsWith('| `'))
  return rows.map((row) => row.split('|').slice(1, -1))
}

const optionsIn = (cell: string): string[] =>
  [...cell.matchAll(/`(--[a-z-]+)[^`]*`/g)].map(([, option]) => option!)

/** Returns the commands and options of `docs/reference/command-line.md`. */
function documented(): [command: string, options: string[]][] {
  const served = rowsOf('Options of `serve`').flatMap(([cell = '']) => optionsIn(cell))
  const others = rowsOf('Commands')
    .filter(([name]) => !/`(serve|--.*)`/.test(name!))
    .map(([name = '', , options = '']): [string, string[]] => [
      /`([a-z -]*[a-z])/.exec(name)![1]!,
      optionsIn(options).sort(),
    ])
  return [['serve', served.sort()], ...others]
}

describe('docs/reference/command-line.md', () => {
  it('names every option of every command, and no other', async () => {
    const byName = ([a]: [string, unknown], [b]: [string, unknown]): number => (a < b ? -1 : 1)
    expect(documented().sort(byName)).toEqual((await commands()).sort(byName))
  })
})
