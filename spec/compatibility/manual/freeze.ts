// `npx tsx spec/compatibility/manual/freeze.ts > spec/compatibility/manual/VERSION.md` keeps the examples of a release.
import { blocksOf, documents, isRunnable, savedAs, type Block } from '../../docs/blocks.ts'
import { completed, CONTEXT } from '../../docs/context.ts'

const FOR_USERS = /^(README|docs\/(guide|operate|reference|store)\/)/

/** How `examples.spec.ts` checks a block. Examples that need a browser or several processes are only compiled. */
function checkOf(block: Block): string {
  if (isRunnable(block) || block.marks.includes('marbles')) return 'run'
  if (block.code.includes(`from 'vitest'`) || savedAs(block) === 'machine.test.ts') return 'test'
  const isTyped = /^docs\/(guide\/(?!react)|reference\/clients)/.test(block.file)
  return block.language === 'ts' && (isTyped || block.marks.includes('compile')) ? 'types' : 'names'
}

const fenced = (words: readonly string[], code: string): string =>
  `\`\`\`${words.join(' ')}\n${code}\n\`\`\`\n`

const examples = documents()
  .filter((file) => FOR_USERS.test(file))
  .sort()
  .flatMap((file) => blocksOf(file))
  .filter(({ language }) => ['ts', 'js'].includes(language))
  .map(completed)
  .map((it) => {
    const files = it.marks.filter((mark) => mark.endsWith('.ts') || mark === 'append')
    return fenced([it.language, checkOf(it), `${it.file}:${it.line}`, ...files], it.code)
  })

const title = "# The examples of a release's manual, each with what its page leaves out\n"
process.stdout.write([title, fenced(['ts', 'context'], CONTEXT), ...examples].join('\n'))
