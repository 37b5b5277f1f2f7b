// Programs that newcomers write, each with what the compiler must say about it.

export const MISTAKES_BEGIN = `import { defineMachine, defineUpgrade, raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { coordination } from 'rxraft/coordination'
import { replica } from 'rxraft/replica'
import { cluster } from 'rxraft/testing'
const first = defineMachine({ initial: 0, commands: { add: (n) => [n + 1, n] } })`

const PAIR = /not assignable to type 'readonly \[state: [^']*, result: [^']*\]'\.$/
const CLOCK = /ContextWithout<"clock: true">/
const COMBINE = /combine\(coordination\)/

export const MISTAKES: readonly (readonly [code: string, error: RegExp])[] = [
  ['defineMachine({ initial: 0, commands: { add: (n) => n + 1 } })', PAIR],
  ['defineMachine({ initial: { n: 0 }, commands: { add: ({ n }) => ({ n: n + 1 }) } })', PAIR],
  ['defineMachine({ initial: { n: 0 }, commands: { add: { since: 1, apply: (s) => s } } })', PAIR],
  [
    'defineUpgrade(first, { version: 1, upgrade: (n) => ({ n }), commands: { add: (s) => s } })',
    PAIR,
  ],
  [
    "raft({ id: 'a', storage: memory(), machine: { initial: 0, apply: (n: number) => n } })",
    /\[state: number, result/,
  ],
  [
    'defineMachine({ initial: { at: 0 }, commands: { touch: (_s, _c, { now }) => [{ at: now }, 1] } })',
    CLOCK,
  ],
  ["raft({ id: 'a', storage: memory(), machine: coordination })", COMBINE],
  ["replica({ directory: 'data', machine: coordination })", COMBINE],
  ['cluster(3, { machine: coordination })', COMBINE],
]
