// Calls that would do nothing, or less than their author thinks, are never ignored in silence.
import { defer } from 'rxjs'
import { brief, codeOf, type Cell, type Seen, type Usage } from '../cell.ts'
import { isMethod, isObservable } from '../member.ts'
import { ownerNamed } from '../owners.ts'
import { pass, sleep } from '../world/clock.ts'
import { once, type Habits, type Situation } from './habit.ts'

/** An async function may return an Observable, so the warning waits 1 s for a subscriber. */
const WARNING_MS = 1_200

/** A handler may still end without waiting for its nested call, so the warning waits 3 s. */
const NESTED_MS = 3_200

/** The process warns of each option only once. */
let unknownOptions = 0

/** All clients of a process together warn once of each nested lock, leader or shared value. */
const nestedInClients = new Set<string>()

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
  'await without subscribe': {
    when(it) {
      const { member } = it
      const isCold = isMethod(member) || ownerNamed(member.owner).isCoordination
      return isHealthy(it) && isObservable(member) && isCold && !member.use
    },
    isMistake: true,
    begin(cell) {
      const { warnings, cluster, client } = cell.world
      const awaitTwice = async () => [await cell.call(), await cell.call()]
      void cell.expect('the await', awaitTwice())
      const began = performance.now()
      return async () => {
        await pass(Math.max(0, began + WARNING_MS - performance.now()))
        const notices = cluster.notices.filter((code) => code === 'never-subscribed')
        checkSaidOnce(cell, client ? warnings : notices)
      }
    },
  },
  'nested call that waits for its handler': {
    when: (it) => isHealthy(it) && it.member.isExclusive,
    isMistake: true,
    begin(cell) {
      const { warnings, cluster, client } = cell.world
      let hasEnded = false
      const handle = once(async () => {
        callTwice(cell, {})
        await sleep(NESTED_MS)
        hasEnded = true
      })
      cell.watch(cell.open({ handle }))
      return async () => {
        await pass(NESTED_MS, () => hasEnded)
        const notices = cluster.notices.filter((code) => code === 'nested-wait')
        if (!client) return checkSaidOnce(cell, notices)
        const kind = cell.member.owner.replace('.promises', '')
        if (!nestedInClients.has(kind)) checkSaidOnce(cell, warnings)
        else if (warnings.length > 0) cell.fault('warns more than once', warnings[0])
        nestedInClients.add(kind)
      }
    },
  },
  'unknown option': {
    when: (it) => isHealthy(it) && !it.state.isInProduction && it.member.options !== undefined,
    isMistake: true,
    begin(cell) {
      const { member, state, world } = cell
      const name = `unknown${++unknownOptions}`
      const first = callTwice(cell, { options: { [name]: 1 } })
      return () => {
        const isRefused =
          codeOf(first.error) === 'config' && (first.error as Error).message.includes(name)
        const warnings = world.warnings.filter((text) => text.includes(name))
        if (member.isAlwaysStrict || state.strict) {
          if (!isRefused) cell.fault(warnings.length > 0 ? 'only warns' : 'says nothing')
        } else if (isRefused) cell.fault('refuses without strict', brief(first.error))
        else checkSaidOnce(cell, warnings)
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
