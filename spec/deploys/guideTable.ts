import { outcomesOf, type Edit, type Outcome, type Outcomes } from './edit.ts'
import { EDITS } from './edits/index.ts'

const HEAD = ['the release', 'in a cluster', 'a lone replica', 'what to do']

function textOf(given: Outcome | Outcomes, { after }: Edit): string {
  const { usually, withSnapshot, SQLite } = outcomesOf(given)
  const exceptions = [
    withSnapshot && `with a snapshot: ${withSnapshot}`,
    after.SQLite && SQLite && `SQLite: ${SQLite}`,
  ]
  return [usually, ...exceptions].filter(Boolean).join('; ')
}

/** The table of edits for docs/reference/deploy-checks.md, without padding. */
export function guideTable(): string {
  const rows = EDITS.map((edit) => [
    edit.label,
    textOf(edit.cluster, edit) + (edit.onNewDisks ? `; on new disks: ${edit.onNewDisks}` : ''),
    textOf(edit.lone, edit),
    edit.remedy,
  ])
  return [HEAD, HEAD.map(() => '-'), ...rows].map((row) => `| ${row.join(' | ')} |`).join('\n')
}
