// What the sweep's process tells its spec.

/** `sample` meets each member, state and habit, but only some of their combinations. */
export type Extent = 'few' | 'sample' | 'whole'

export interface CellName {
  readonly member: string
  readonly state: string
  readonly habit: string
}

export interface Finding extends CellName {
  readonly fault: string
  readonly detail: string
}

export interface Report {
  readonly counts: Record<'members' | 'states' | 'habits' | 'cells' | 'exempt', number>
  /** The faults without an exemption. */
  readonly findings: readonly Finding[]
  /** A sentence for each row that is missing or has no effect. */
  readonly gaps: readonly string[]
}

/** In the form that the variable `SWEEP` takes. */
export const labelOf = ({ member, state, habit }: CellName): string =>
  `${member} | ${state} | ${habit}`
