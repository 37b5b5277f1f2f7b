import type { Library } from './machine.ts'
import type { Line, Program, Step, Trace } from './program.ts'
import { run } from './run.ts'

/** A result that differs between two releases on purpose. */
export interface Change {
  readonly name: string
  /** Whether a program can meet this change. */
  readonly concerns: (program: Program) => boolean
  /** Takes the traces of the old and the new release, and returns them without this difference. */
  readonly excuse: (old: Trace, next: Trace, program: Program) => readonly [Trace, Trace]
}

export interface Releases {
  readonly old: Library
  readonly next: Library
}

export interface Difference {
  /** The last lines that are equal. */
  readonly before: Trace
  readonly old: Line | undefined
  readonly next: Line | undefined
}

const isSameLine = (a: Line | undefined, b: Line | undefined): boolean =>
  a?.step === b?.step &&
  a?.frame === b?.frame &&
  a?.item === b?.item &&
  a?.event === b?.event &&
  JSON.stringify(a?.value) === JSON.stringify(b?.value)

export const runBoth = async ({ old, next }: Releases, program: Program) =>
  [await run(old, program), await run(next, program)] as const

/** Returns the first difference that none of the changes explains. */
export function differenceOf(
  traces: readonly [Trace, Trace],
  program: Program,
  changes: readonly Change[],
): Difference | undefined {
  const [old, next] = changes
    .filter((change) => change.concerns(program))
    .reduce((both, change) => change.excuse(...both, program), traces)
  for (let i = 0; i < Math.max(old.length, next.length); i++)
    if (!isSameLine(old[i], next[i]))
      return { before: old.slice(Math.max(0, i - 3), i), old: old[i], next: next[i] }
  return undefined
}

/** Returns `undefined` if both releases behave alike, and otherwise a report with a small program that differs. */
export async function compare(
  releases: Releases,
  program: Program,
  changes: readonly Change[],
): Promise<string | undefined> {
  const differs = async (it: Program) => differenceOf(await runBoth(releases, it), it, changes)
  let difference = await differs(program)
  if (difference === undefined) return undefined
  for (let hasShrunk = true; hasShrunk;) {
    hasShrunk = false
    for (let i = 0, smaller = smallerThan(program); i < smaller.length; i++) {
      const found = await differs(smaller[i]!)
      if (found === undefined) continue
      ;[program, difference, hasShrunk] = [smaller[i--]!, found, true]
      smaller = smallerThan(program)
    }
  }
  return report(program, difference)
}

function smallerThan(program: Program): Program[] {
  const { steps, options } = program
  const replace = (step: Step, ...by: Step[]) => ({
    ...program,
    steps: steps.flatMap((it) => (it === step ? by : [it])),
  })
  return [
    ...steps.map((step) => replace(step)),
    ...steps.flatMap((step) => simplerThan(step).map((simpler) => replace(step, simpler))),
    ...Object.keys(options).map((name) => ({ ...program, options: without(options, name) })),
  ]
}

function simplerThan(step: Step): Step[] {
  const simpler = ['cancel', 'timeout'].filter((it) => it in step).map((it) => without(step, it))
  if (step.do === 'views' && step.count > 1) simpler.push({ ...step, count: step.count >> 1 })
  if (step.do === 'write' && step.commands.length > 1)
    for (const i of step.commands.keys())
      simpler.push({ ...step, commands: step.commands.toSpliced(i, 1) })
  return simpler
}

const without = <T extends object>(value: T, name: string): T =>
  Object.fromEntries(Object.entries(value).filter(([key]) => key !== name)) as T

function report({ steps, ...setup }: Program, { before, old, next }: Difference): string {
  function show(line: Line | undefined): string {
    if (line === undefined) return 'nothing more'
    const { frame, step, item, event, value } = line
    const subject = step === undefined ? item : `step ${steps.indexOf(step)}, item ${item}`
    return `at ${frame} ms, ${subject} ${event} ${JSON.stringify(value) ?? ''}`.trimEnd()
  }
  return [
    ...before.map((line) => `both: ${show(line)}`),
    `old:  ${show(old)}`,
    `new:  ${show(next)}`,
    `in the program ${JSON.stringify(setup)}`,
    ...steps.map((step, i) => `  step ${i}: ${JSON.stringify(step)}`),
  ].join('\n')
}
