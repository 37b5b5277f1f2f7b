/** A machine of `combine`. One in a thread knows its parts once it is open. */
export interface Hiding {
  /** The parts whose commands `node.consume` leaves out. */
  readonly hiddenParts?: readonly string[] | undefined
}

/** With this key among its options, `consume` leaves out no part. `partsOf` picks the commands itself, and gives its test as the value. */
export const ALL_PARTS = /* @__PURE__ */ Symbol.for('rxraft.allParts')

export const isOfHiddenPart = ({ hiddenParts }: Hiding, command: unknown): boolean =>
  Array.isArray(command) && hiddenParts?.includes(command[0] as string) === true
