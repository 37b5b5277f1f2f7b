// Chooses the cells of one run.
import type { NamedHabit } from './habits/index.ts'
import type { Member } from './member.ts'
import { MEMBERS } from './members.ts'
import type { Extent } from './report.ts'
import { STATES, type State } from './states.ts'

interface Selection {
  hasPair(member: Member, state: State): boolean
  /** Is asked once for each cell in which the habit can act. */
  hasHabit(habit: NamedHabit): boolean
}

export const select = (extent: Extent, pattern: string | undefined): Selection =>
  pattern === undefined ? SELECTIONS[extent]() : matching(pattern)

const SELECTIONS: Record<Extent, () => Selection> = { few, sample, whole: () => matching('') }

/** Takes `member | state | habit`. An empty field matches all, and one that ends with `*` all that begin so. */
function matching(pattern: string): Selection {
  const [member, state, habit] = pattern.split('|').map((field) => field.trim())
  const matches = (field: string | undefined, { name }: { name: string }): boolean =>
    !field || (field.endsWith('*') ? name.startsWith(field.slice(0, -1)) : name === field)
  return {
    hasPair: (its, itsState) => matches(member, its) && matches(state, itsState),
    hasHabit: (its) => matches(habit, its),
  }
}

/** These keep the sample within 50 s of processor time. */
const PAIR_STRIDE = 3
const HABIT_STRIDE = 21
const HANDLE_STRIDE = 40

/** Some habits act only on members like these, so the sample has them in each state. */
const ALWAYS = ['node.consume', 'schedule.run']

/** Each member crosses in a healthy state, and a few do in each other state. */
const isForHandle = (member: Member, state: State): boolean =>
  state.name === `thread: ${member.hosts[0]} leader` ||
  member.name === 'node.apply' ||
  (MEMBERS.indexOf(member) + STATES.indexOf(state)) % HANDLE_STRIDE === 0

function sample(): Selection {
  const counts = new Map<NamedHabit, number>()
  return {
    hasPair: (member, state) =>
      state.inThread
        ? isForHandle(member, state)
        : ALWAYS.includes(member.name) ||
          // With `sameHost`, a cell costs several times as much.
          (!state.sameHost &&
            (MEMBERS.indexOf(member) + STATES.indexOf(state)) % PAIR_STRIDE === 0),
    hasHabit(habit) {
      const count = counts.get(habit) ?? 0
      counts.set(habit, count + 1)
      return count % HABIT_STRIDE === 0
    },
  }
}

const FEW_STRIDE = 11

function few(): Selection {
  const all = sample()
  let pairs = 0
  return {
    ...all,
    hasPair: (member, state) => all.hasPair(member, state) && pairs++ % FEW_STRIDE === 0,
  }
}
