import { readdirSync, readFileSync } from 'node:fs'

/** A fenced code block of a Markdown file. */
export interface Block {
  readonly file: string
  /** Line of the opening fence. The first line is 1. */
  readonly line: number
  /** First word after the fence, such as `ts`, or an empty string. */
  readonly language: string
  /** Other words after the fence, such as `run` or `no-run`. */
  readonly marks: readonly string[]
  readonly code: string
}

/** Lists the Markdown files of the project: those beside README.md, and the pages in docs/. */
export function documents(): string[] {
  const pages = readdirSync('docs', { recursive: true, encoding: 'utf8' })
  return [...readdirSync('.'), ...pages.map((page) => `docs/${page.replaceAll('\\', '/')}`)].filter(
    (file) => file.endsWith('.md'),
  )
}

export function blocksOf(file: string, text = readFileSync(file, 'utf8')): Block[] {
  const blocks: Block[] = []
  let opened: { line: number; info: string; fence: string } | undefined
  let code: string[] = []
  text.split(/\r?\n/).forEach((line, i) => {
    const fence = /^(`{3,})(.*)$/.exec(line)
    if (opened === undefined) {
      if (fence !== null) opened = { line: i + 1, fence: fence[1]!, info: fence[2]! }
    } else if (line.trimEnd() === opened.fence) {
      const [language = '', ...marks] = opened.info.trim().split(/\s+/)
      blocks.push({ file, line: opened.line, language, marks, code: code.join('\n') })
      opened = undefined
      code = []
    } else {
      code.push(line)
    }
  })
  if (opened !== undefined) throw new Error(`${file}:${opened.line} opens a block without an end`)
  return blocks
}

/**
 * Whether a test runs the block. In the README these are all `ts` blocks without `no-run`, elsewhere those
 * with `run`.
 */
export const isRunnable = ({ file, language, marks }: Block): boolean =>
  language === 'ts' && (file === 'README.md' ? !marks.includes('no-run') : marks.includes('run'))

/** The file that the reader saves a block as, such as `server.ts`. With the mark `append`, the block goes to its end. */
export const savedAs = ({ marks }: Block): string | undefined =>
  marks.find((mark) => mark.endsWith('.ts'))

/** Returns the lines that a block should print, from its comments of the form `// → text` or `# → text`. */
export const expectedLines = (code: string): string[] =>
  [...code.matchAll(/(?:\/\/|#) → (.*)$/gm)].map((match) => match[1]!.trim())

/** Returns the expected lines that are missing from the output, or out of order. */
export function missingLines(expected: readonly string[], output: string): string[] {
  const lines = output.split(/\r?\n/).map((line) => line.trim())
  let at = 0
  return expected.filter((text) => {
    const found = lines.indexOf(text, at)
    if (found >= 0) at = found + 1
    return found < 0
  })
}

/** Returns the commands of a shell block, without prompts and comments, split at `&&`, `|` and `;`. */
export const commandsOf = ({ code }: Pick<Block, 'code'>): string[] =>
  code
    .replaceAll(/\\\r?\n/g, ' ')
    .split(/\r?\n/)
    .map((line) => line.replace(/^\$ /, '').replace(/(^|\s)#.*$/, ''))
    .flatMap((line) => line.split(/&&|\||;/))
    .map((command) => command.trim())
    .filter((command) => command !== '')
