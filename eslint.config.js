import eslint from '@eslint/js'
import rxjs from 'eslint-plugin-rxjs-x'
import tseslint from 'typescript-eslint'
import { banned, layers } from './eslint.layers.js'

export default tseslint.config(
  {
    ignores: ['**/dist/', 'data/', 'coverage/', 'docs/api/', 'tools/site/{.vitepress,dist,pages}/'],
  },
  // The repository has no Angular, so the release tier checks this page with Angular's compiler.
  { ignores: ['examples/nest/page/'] },
  eslint.configs.recommended,
  {
    files: ['**/*.{ts,tsx}'],
    extends: [tseslint.configs.recommendedTypeChecked, rxjs.configs.recommended],
    languageOptions: { parserOptions: { projectService: true } },
    rules: {
      'no-restricted-syntax': ['error', ...banned],
      eqeqeq: 'error',
      'prefer-const': 'error',
      '@typescript-eslint/consistent-type-imports': 'error',
      '@typescript-eslint/switch-exhaustiveness-check': [
        'error',
        { considerDefaultExhaustiveForUnions: true },
      ],
      '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true }],
      '@typescript-eslint/no-unused-vars': ['error', { argsIgnorePattern: '^_' }],

      // `$` stands on Observables and on nothing else. What returns one is a verb, also when it is
      // an operator, and the input of an operator is what it carries: `steps`, `saves`, `source`.
      'rxjs-x/finnish': [
        'error',
        {
          functions: false,
          methods: false,
          parameters: false,
          objects: false,
          strict: true,
          names: { '^(source|stream)$': false },
          types: { '^(__function|__type|(MonoType)?OperatorFunction|UnaryFunction)$': false },
        },
      ],
      'rxjs-x/no-exposed-subjects': 'error',
      'rxjs-x/no-floating-observables': 'error',
      'rxjs-x/no-misused-observables': 'error',
      'rxjs-x/no-subclass': 'error',
      'rxjs-x/no-sharereplay-before-takeuntil': 'error',
      'rxjs-x/no-unnecessary-collection': 'error',
    },
  },
  {
    files: ['{lib,operators,node,adapters,extensions,kv,cli}/**/*.ts'],
    rules: {
      'max-lines-per-function': ['warn', { max: 70, skipBlankLines: true, skipComments: true }],
    },
  },
  {
    // vitest's matchers are given methods by name, and its titles what a case is made of.
    files: ['spec/**/*.ts', 'tools/**/*.ts'],
    rules: {
      '@typescript-eslint/unbound-method': 'off',
      '@typescript-eslint/restrict-template-expressions': [
        'error',
        { allowNumber: true, allowArray: true },
      ],
    },
  },
  ...layers,
  {
    files: ['*.config.ts'],
    rules: { 'no-restricted-syntax': 'off' },
  },
  {
    files: ['**/*.js'],
    languageOptions: { globals: { process: 'readonly', console: 'readonly' } },
  },
)
