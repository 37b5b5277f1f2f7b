import { kindsOf, outcomesOf, type Edit, type Kind, type Outcome } from './edit.ts'
import { EDITS } from './edits/index.ts'

const PASTS = ['young', 'fingerprinted', 'snapshots', 'restored'] as const
const ROLLOUTS = [
  'lone',
  'same disks',
  'quiet',
  'new disks',
  'rollback',
  'all at once',
  'growth',
] as const

/** One edit in one situation. */
export interface Cell {
  readonly edit: Edit
  readonly kind: Kind
  /** Whether the harness makes the machine a part of `combine`. */
  readonly isPart: boolean
  readonly past: (typeof PASTS)[number]
  readonly rollout: (typeof ROLLOUTS)[number]
}

const statesOf = (edit: Edit) =>
  kindsOf(edit).flatMap((kind) =>
    (edit.traffic === undefined ? [false, true] : [false]).map((isPart) => ({ kind, isPart })),
  )

export const WHOLE: readonly Cell[] = EDITS.flatMap((edit) =>
  statesOf(edit).flatMap((state) =>
    PASTS.flatMap((past) => ROLLOUTS.map((rollout) => ({ edit, ...state, past, rollout }))),
  ),
)

/** Has each edit with each state, past and rollout. The next edit begins elsewhere, so it has other combinations. */
export const SAMPLE: readonly Cell[] = EDITS.flatMap((edit, shift) => {
  const states = statesOf(edit)
  return Array.from({ length: Math.max(states.length, ROLLOUTS.length) }, (_, i) => ({
    edit,
    ...states[i % states.length]!,
    past: PASTS[(i + shift) % PASTS.length]!,
    rollout: ROLLOUTS[(i + shift) % ROLLOUTS.length]!,
  }))
})

/** A cell on SQLite costs six times as much as another, so fewer of them have a trait of their own. */
function traitsOf(cell: Cell): string[] {
  const { edit, kind, isPart, past, rollout } = cell
  const outcome = outcomeOf(cell)
  const ofEdit = kind === 'SQLite' ? [outcome] : [outcome, kind]
  return [
    ...ofEdit.map((trait) => `${edit.label}: ${trait}`),
    ...[outcome, isPart, past, rollout].map((trait) => `${kind}: ${trait}`),
    `${past}: ${rollout}`,
  ]
}

/** Keeps enough cells for each edit with each of its outcomes, and each kind of state in each situation. */
export function thinOut(cells: readonly Cell[]): Cell[] {
  const seen = new Set<string>()
  return sqliteLast(cells).filter((cell) => {
    const before = seen.size
    for (const trait of traitsOf(cell)) seen.add(trait)
    return seen.size > before
  })
}

export const sqliteLast = (cells: readonly Cell[]): Cell[] =>
  cells.toSorted((a, b) => Number(a.kind === 'SQLite') - Number(b.kind === 'SQLite'))

export const labelOf = ({ edit, kind, isPart, past, rollout }: Cell): string =>
  [edit.label.replaceAll('`', ''), isPart ? `${kind} part` : kind, past, rollout].join(' | ')

/** A pattern has the form of a label. An empty field matches all, and the edit may be a part of its label. */
export function cellsMatching(pattern: string): Cell[] {
  const [edit = '', ...situation] = pattern.split('|').map((field) => field.trim())
  return WHOLE.filter((cell) => {
    const [label, ...own] = labelOf(cell).split(' | ')
    return label!.includes(edit) && situation.every((field, i) => field === '' || field === own[i])
  })
}

export const beginsAlone = ({ rollout }: Cell): boolean =>
  rollout === 'lone' || rollout === 'growth'

export function outcomeOf(cell: Cell): Outcome {
  const { edit, kind, past, rollout } = cell
  const inCluster = (rollout === 'new disks' && edit.onNewDisks) || edit.cluster
  const { usually, withSnapshot, SQLite } = outcomesOf(beginsAlone(cell) ? edit.lone : inCluster)
  const hasSnapshot = past === 'snapshots' || past === 'restored'
  if (kind !== 'SQLite') return (hasSnapshot ? withSnapshot : undefined) ?? usually
  // A database keeps what it has applied, and the copy for a new disk has all commands too.
  const replaysNothing = rollout === 'quiet' || (rollout === 'new disks' && hasSnapshot)
  return (replaysNothing ? edit.withoutReplay : undefined) ?? SQLite ?? usually
}
