// Walks through the tables, and compares the faults with the exemptions.
import { EXEMPTIONS, exemptionFor } from './exemptions.ts'
import { HABITS, PLAIN, type NamedHabit } from './habits/index.ts'
import type { Situation } from './habits/habit.ts'
import type { Member } from './member.ts'
import { MEMBERS } from './members.ts'
import { labelOf, type CellName, type Extent, type Finding, type Report } from './report.ts'
import { runCell } from './runCell.ts'
import { select } from './selection.ts'
import { STATES, type State } from './states.ts'
import { checkSurface } from './surface.ts'

const cells: CellName[] = []
const findings: Finding[] = []

/** A handle of `rxraft/thread` has all other members, so a new one is tried there too. */
const isThreadOnly = ({ key, owner }: Member): boolean =>
  ['select', 'state$', 'trace$'].includes(key) || owner === 'rows'

const hasMember = ({ host, hasAllMembers, inThread }: State, member: Member): boolean =>
  (member.hosts.includes(host) || (hasAllMembers === true && member.hosts.includes('node'))) &&
  !(inThread === true && isThreadOnly(member))

const fits = (habit: NamedHabit, situation: Situation): boolean =>
  (situation.state.habits?.includes(habit.group!) ?? true) && habit.when(situation) === true

async function run(member: Member, state: State, habit: NamedHabit, plain?: Situation['plain']) {
  const name = { member: member.name, state: state.name, habit: habit.name }
  console.log(labelOf(name))
  const { faults, seen } = await runCell(member, state, habit, plain)
  cells.push(name)
  for (const [fault, detail] of faults) findings.push({ ...name, fault, detail })
  return seen
}

/** A row that no cell uses asserts nothing. */
function unusedRows(): string[] {
  const tables = { member: MEMBERS, state: STATES, habit: HABITS }
  return (['member', 'state', 'habit'] as const).flatMap((column) => {
    const used = new Set(cells.map((cell) => cell[column]))
    return tables[column]
      .filter(({ name }) => !used.has(name))
      .map(({ name }) => `the ${column} "${name}" has no cell`)
  })
}

function unusedExemptions(): string[] {
  const used = new Set(findings.map(exemptionFor))
  return EXEMPTIONS.filter((it) => !used.has(it)).map(
    ({ reason }) => `no cell needs the exemption "${reason}"`,
  )
}

/** With a `pattern`, runs only the cells that match it, and does not look for gaps. */
export async function sweep(extent: Extent, pattern: string | undefined): Promise<Report> {
  const selection = select(extent, pattern)
  const gaps = pattern === undefined ? await checkSurface() : []
  for (const state of STATES) {
    for (const member of MEMBERS) {
      if (!hasMember(state, member) || !selection.hasPair(member, state)) continue
      const plain = await run(member, state, PLAIN)
      for (const habit of HABITS)
        if (fits(habit, { member, state, plain }) && selection.hasHabit(habit))
          await run(member, state, habit, plain)
    }
  }
  if (pattern === undefined && extent !== 'few')
    gaps.push(...unusedRows(), ...(extent === 'whole' ? unusedExemptions() : []))
  const distinct = (names: readonly string[]) => new Set(names).size
  const counts = {
    members: distinct(cells.map(({ member }) => member)),
    states: distinct(cells.map(({ state }) => state)),
    habits: distinct(cells.map(({ habit }) => habit)),
    cells: cells.length,
    exempt: distinct(findings.filter(exemptionFor).map(labelOf)),
  }
  return { counts, gaps, findings: findings.filter((finding) => !exemptionFor(finding)) }
}
