import { deepStrictEqual } from 'node:assert'

/** A parser under test. */
export interface Target {
  /** Valid inputs, which the fuzzer changes. */
  seeds(): Uint8Array[]
  /** Gives the input right checksums and parses it. Throws if the parser breaks its contract. */
  check(input: Buffer): void | Promise<void>
}

/** Unlike a length, a separator stays right when the fuzzer inserts or deletes bytes. */
const SEPARATOR = Buffer.from('\n<>\n')

export const joinParts = (parts: readonly (Uint8Array | string)[]): Buffer =>
  Buffer.concat(parts.flatMap((part) => [SEPARATOR, Buffer.from(part)]).slice(1))

export function partsOf(input: Buffer): [Buffer, ...Buffer[]] {
  const end = input.indexOf(SEPARATOR)
  return end < 0
    ? [input]
    : [input.subarray(0, end), ...partsOf(input.subarray(end + SEPARATOR.length))]
}

export const chunksOf = (bytes: Buffer, size: number): Buffer[] =>
  Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) =>
    bytes.subarray(i * size, (i + 1) * size),
  )

/** Resolves with `undefined` if the parser refuses the input with one of these errors. */
export async function unlessRefused<T>(
  errors: readonly (new (...args: never[]) => Error)[],
  parse: () => T | Promise<T>,
): Promise<T | undefined> {
  try {
    return await parse()
  } catch (error) {
    if (errors.some((type) => error instanceof type)) return undefined
    throw error
  }
}

export function assertCounts(...values: unknown[]): void {
  const wrong = values.filter((value) => !Number.isSafeInteger(value) || (value as number) < 0)
  deepStrictEqual(wrong, [], `accepted as an index or a term: ${wrong.map(String).join(', ')}`)
}

/** Options of a node that leads at once. Each input gets a new one, so a saved input fails alone too. */
export const ALONE = { id: 'a', log: false, heartbeat: 1, electionTimeout: [2, 3] } as const
