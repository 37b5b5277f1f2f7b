// The rules of eslint.config.js for oxlint, which reads the tree many times faster.
import blocks from './eslint.config.js'

/** The rules of RxJS need TypeScript's own API, `no-undef` needs comments that name globals, and oxlint lacks the others. */
const ONLY_ESLINT = /^(rxjs-x\/.*|no-undef|no-dupe-args|no-octal|no-new-symbol)$/

const nameOf = (rule) =>
  rule === 'no-restricted-syntax'
    ? `layers/${rule}`
    : rule.replace('@typescript-eslint', 'typescript')

const overrideOf = ({ files = ['**/*'], ignores = [], rules = {} }) => ({
  files: files,
  excludeFiles: ignores,
  rules: Object.fromEntries(
    Object.entries(rules)
      .filter(([rule]) => !ONLY_ESLINT.test(rule))
      .map(([rule, setting]) => [nameOf(rule), setting]),
  ),
})

/** These files disable a rule for one line, which oxlint knows by another name or reports at another line. */
const EXCEPTIONS = [
  { files: ['examples/recipes/server.ts'], rules: { 'no-restricted-syntax': 'off' } },
  {
    files: ['extensions/testing/cluster.ts'],
    rules: { '@typescript-eslint/no-empty-object-type': 'off' },
  },
]

const isGlobalIgnore = (block) => Object.keys(block).join() === 'ignores'

export default {
  plugins: ['typescript'],
  jsPlugins: ['./oxlint.layers.js'],
  categories: { correctness: 'off' },
  options: { typeAware: true },
  ignorePatterns: blocks.filter(isGlobalIgnore).flatMap(({ ignores }) => ignores),
  overrides: [...blocks.filter((block) => !isGlobalIgnore(block)), ...EXCEPTIONS].map(overrideOf),
}
