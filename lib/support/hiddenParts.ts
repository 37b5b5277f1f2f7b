/** A machine of `combine`. One in a thread knows its parts once it is open. */
export interface Hiding {
  /** The parts whose commands `node.consume` leaves out. */
  readonly hiddenParts?: readonly string[] | undefined
}

/** With this key among its options, `consume` leaves out no part. `partsOf` picks the commands itself, and gives its test as the value. */
export const ALL_PARTS = /* @__PURE__ */ Symbol.for('rxraft.allParts')

/** One part among all parts of a machine, as plain data. */
export interface PartName {
  readonly name: string
  readonly names: readonly string[]
  readonly main: PropertyKey | undefined
}

/** Says whether a command belongs to a part. Another thread makes its own from `part`. */
export type OwnerTest = ((command: unknown) => boolean) & { readonly part: PartName }

export function ownerTest(part: PartName): OwnerTest {
  const { name, names, main } = part
  const ownerOf = (command: unknown) =>
    (Array.isArray(command) ? names.find((it) => it === command[0]) : undefined) ?? main
  return Object.assign((command: unknown) => ownerOf(command) === name, { part })
}

export const isOfHiddenPart = ({ hiddenParts }: Hiding, command: unknown): boolean =>
  Array.isArray(command) && hiddenParts?.includes(command[0] as string) === true
