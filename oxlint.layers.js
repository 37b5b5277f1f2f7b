// The rules of the layers, as a plugin for oxlint, which has no `no-restricted-syntax` of its own.
import { builtinRules } from 'eslint/use-at-your-own-risk'
import { restrictedImports } from './eslint.imports.js'

export default {
  meta: { name: 'layers' },
  rules: {
    'restricted-imports': restrictedImports,
    'no-restricted-syntax': builtinRules.get('no-restricted-syntax'),
  },
}
