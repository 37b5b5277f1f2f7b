// Calls that would do nothing, or less than their author thinks, are never ignored in silence.
import { defer } from 'rxjs'
import { brief, codeOf, type Cell, type Seen, type Usage } from '../cell.ts'
import { isMethod } from '../member.ts'
import { type Habits, type Situation } from './habit.ts'

const isHealthy = ({ state }: Situation): boolean =>
  /(leader|strict|in production)$/.test(state.name)

/** Each habit makes its mistake twice. */
function checkSaidOnce(cell: Cell, warnings: readonly string[]): void {
  if (warnings.length === 0) cell.fault('says nothing')
  if (warnings.length > 1) cell.fault('warns more than once', warnings.join(' / '))
}

/** Returns what the first call sees. */
function callTwice(cell: Cell, usage: Usage): Seen {
  const attempt = () => cell.watch(defer(() => cell.openOrThrow(usage)))
  const first = attempt()
  attempt()
  return first
}

export const mistakes: Habits = {
  'unknown option': {
    when: (it) => isHealthy(it) && it.member.options !== undefined,
    isMistake: true,
    begin(cell) {
      const first = callTwice(cell, { options: { zebra: 1 } })
      return () => {
        const isRefused = codeOf(first.error) === 'config' && String(first.error).includes('zebra')
        if (!isRefused) cell.fault('is not refused', brief(first.error))
      }
    },
  },
  'surplus argument': {
    when: (it) => isHealthy(it) && isMethod(it.member),
    isMistake: true,
    begin(cell, plain) {
      const { warnings } = cell.world
      const first = callTwice(cell, { changeArgs: (args) => [...args, 'surplus'] })
      return () => {
        if (codeOf(first.error) === 'config' && codeOf(plain.error) !== 'config')
          cell.fault('refuses the call', brief(first.error))
        checkSaidOnce(cell, warnings)
      }
    },
  },
  'number in place of the options': {
    when: (it) => isHealthy(it) && it.member.options !== undefined,
    isMistake: true,
    begin(cell) {
      const { warnings } = cell.world
      const first = callTwice(cell, { changeArgs: (args) => args.with(-1, 5_000) })
      return () => {
        // A member that needs one of its options refuses the call, which is not silent either.
        if (codeOf(first.error) !== 'config' || warnings.length > 0) checkSaidOnce(cell, warnings)
      }
    },
  },
}
