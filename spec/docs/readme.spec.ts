import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { processIo } from '../../cli/io.ts'
import { run as program } from '../../cli/program.ts'
import {
  blocksOf,
  commandsOf,
  documents,
  expectedLines,
  isRunnable,
  missingLines,
} from './blocks.ts'
import { completed, CONTEXT } from './context.ts'
import { run, typeErrors } from './run.ts'
import { longUnless } from '../support/releaseTier.ts'

const blocks = documents().flatMap((file) => blocksOf(file).map(completed))
const runnable = blocks.filter(isRunnable).map((block) => ({ ...block, at: at(block) }))
/** Examples that only run as a part of the reader's program. */
const fragments = blocks.filter(
  (block) =>
    (/^docs\/(guide\/|reference\/clients)/.test(block.file) || block.marks.includes('compile')) &&
    // The release tier installs React and Angular, and compiles this page.
    block.file !== 'docs/guide/react.md' &&
    block.language === 'ts' &&
    !isRunnable(block),
)
const commands = blocks
  .filter((block) => ['bash', 'sh', 'shell', 'console'].includes(block.language))
  .flatMap((block) => commandsOf(block).map((command) => ({ command, at: at(block) })))

function at({ file, line }: { readonly file: string; readonly line: number }): string {
  return `${file}:${line}`
}

/** Returns the output of `rxraft --help`. */
async function usage(): Promise<string> {
  let printed = ''
  const out = (text: string | Uint8Array): void => void (printed += String(text))
  await program(['--help'], { ...processIo, out }, 'rxraft')
  return printed
}

describe('examples', () => {
  it('the README has examples that run', () => {
    expect(runnable.filter(({ file }) => file === 'README.md')).not.toEqual([])
  })

  it('examples compile, in the guides the short ones too', () => {
    expect(typeErrors([...runnable, ...fragments], CONTEXT)).toEqual([])
  })

  for (const { code, file, at } of runnable)
    it(
      `an example runs, prints what it says, and ends: ${at}`,
      longUnless(file === 'README.md'),
      async () => {
        const result = await run(code)
        expect(result, result.stderr).toMatchObject({ code: 0 })
        expect(missingLines(expectedLines(code), result.stdout), result.stdout).toEqual([])
      },
    )
})

describe('commands', () => {
  const { scripts } = JSON.parse(readFileSync('package.json', 'utf8')) as {
    scripts: Readonly<Record<string, string>>
  }

  it.each(commands)('the command $command exists, at $at', async ({ command }) => {
    const script = /^npm (?:run )?([\w:-]+)/.exec(command)?.[1]
    if (
      script !== undefined &&
      !['install', 'i', 'ci', 'pack', 'create', 'init', 'pkg'].includes(script)
    ) {
      expect(Object.keys(scripts)).toContain(script)
    }
    const subcommand = /^(?:npx )?rxraft ([a-z][\w-]*)/.exec(command)?.[1]
    if (subcommand !== undefined) expect(await usage()).toMatch(`\n  ${subcommand} `)
  })
})

describe('the check of the examples', () => {
  const block = (code: string) => ({ file: 'README.md', line: 1, language: 'ts', marks: [], code })

  it('an example passes that runs and prints what it says', async () => {
    const code = `import { of } from 'rxjs'\nof(1, 2).subscribe((n) => console.log(n)) // → 1\n// → 2`
    const { code: exit, stdout } = await run(code)
    expect(exit).toBe(0)
    expect(missingLines(expectedLines(code), stdout)).toEqual([])
    expect(typeErrors([block(code)])).toEqual([])
  })

  it.each([
    ['that throws', `throw new Error('planted')`, 'planted'],
    ['with an unhandled rejection', `void Promise.reject(new Error('planted'))`, 'planted'],
    [
      'with an error that nobody handles',
      `import { throwError } from 'rxjs'\nthrowError(() => new Error('planted')).subscribe()`,
      'planted',
    ],
    ['that imports a missing module', `import 'rxraft/storage/nowhere'`, 'rxraft'],
  ])('an example %s fails', async (_, code, message) => {
    const { code: exit, stderr } = await run(code)
    expect(exit).not.toBe(0)
    expect(stderr).toContain(message)
  })

  it('an example that does not end by itself fails', async () => {
    expect(await run('setInterval(() => {}, 1000)', 1_500)).toMatchObject({ code: null })
  })

  it('an example that prints its lines in another order fails', () => {
    expect(missingLines(['1', '2'], '2\n1\n')).toEqual(['2'])
  })

  it('an example with a wrong type fails', () => {
    expect(typeErrors([block(`const n: number = 'one'`)])).toEqual([
      expect.stringMatching(/^README\.md-1\.ts, line 1 of the block: Type 'string'/),
    ])
  })

  it('an example without an end is an error that names its line', () => {
    expect(() => blocksOf('README.md', '```ts\nconst a = 1')).toThrow('README.md:1')
  })
})
