// What the specs share that run a recipe beside the library's own implementation.
import { readFileSync } from 'node:fs'
import fc from 'fast-check'
import { expect } from 'vitest'
import { runsOf } from '../../support/searches.ts'

/** `RECIPE_RUNS=20` tries twenty times as many cases. */
export const runs = (count: number) => ({
  numRuns: runsOf(count) * Number(process.env['RECIPE_RUNS'] ?? 1),
})

/** The public methods and getters that a class declares itself. */
export const methodsOf = ({ prototype }: { prototype: object }): string[] =>
  Object.getOwnPropertyNames(prototype).filter((name) => !/^(_|constructor$)/.test(name))

/** The methods of a type in a package's declarations, for an interface that has no class. */
export function declaredMethods(file: string, type: string): string[] {
  const text = readFileSync(`node_modules/${file}`, 'utf8')
  const body = new RegExp(`(?:type|interface) ${type} (?:= )?\\{$([^]*?)^\\}`, 'm').exec(text)![1]!
  return [...body.matchAll(/^(?:\t| {4})(\w+)\??(?:[<(]|: \()/gm)].map(([, name]) => name!)
}

/** Expects each method of a library to be compared, or to be under "Not supported" for its recipe. */
export function expectWhole(recipe: string, methods: string[], compared: Iterable<string>): void {
  const text = readFileSync('docs/reference/recipes.md', 'utf8')
  const ofRecipe = text.split(/^## /m).find((part) => part.split(/\r?\n/)[0] === recipe)!
  const section = /^### Not supported$([^]*?)^### /m.exec(ofRecipe)![1]!
  const listed = [...section.matchAll(/`(\w+)(?:\(\))?`/g)].map(([, name]) => name)
  const known = new Set([...compared, ...listed])
  expect(methods).not.toEqual([])
  expect(methods.filter((name) => !known.has(name))).toEqual([])
}

/** A call with its name, which fast-check prints for a failure. */
export interface Call<S> {
  readonly name: string
  readonly run: (subject: S) => unknown
}

/** Returns a function that describes one call on a subject of type `S`. */
export const callsOn =
  <S>() =>
  <I>(input: fc.Arbitrary<I>, run: (subject: S, input: I) => unknown) =>
  (name: string): fc.Arbitrary<Call<S>> =>
    input.map((value) => ({
      name,
      run: (subject) => run(subject, value),
      [fc.toStringMethod]: () => `${name}(${fc.stringify(value)})`,
    }))

export const anyOf = <S>(calls: Record<string, (name: string) => fc.Arbitrary<Call<S>>>) =>
  fc.oneof(...Object.entries(calls).map(([name, call]) => call(name)))

/** JSON, and what the libraries' own encodings add to it. */
export const values: fc.Arbitrary<unknown> = fc.oneof(
  fc.jsonValue({ maxDepth: 2, stringUnit: 'grapheme' }),
  fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  fc.record({ file: fc.uint8Array().map((bytes) => Buffer.from(bytes)) }),
  fc.date({ noInvalidDate: true, min: new Date(0) }),
  fc.constantFrom(undefined, '', { toJSON: () => 'own' }),
)
