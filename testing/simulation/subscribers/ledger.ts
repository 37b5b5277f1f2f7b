import type { Index } from '../../../lib/types.ts'
import type { DurableResult } from '../../../operators/types/durableMachine.ts'
import { isPromise } from '../../../operators/machines/durable/tasks.ts'
import type { DurableStore } from '../durable/simulatedDatabase.ts'
import { store, type Command, type StoreMachine, type Written } from '../workload/store.ts'

/** The only key of these runs. Each command appends a word to it. */
export const LIST = 'list'

const isRefused = ({ value }: Command): boolean => value.startsWith('!')

/** What the machines were given, noted inside them. So it does not depend on the streams that it checks. */
export class Ledger {
  /** By index, with gaps. */
  readonly #words: string[] = []
  /** The version that the code of the reducers knows. */
  version = 0
  /** At this entry the reducers turn their list into capitals. */
  upgradedAt: Index = Infinity

  /** The entries whose command succeeded, ascending. */
  get successes(): readonly Index[] {
    return Object.keys(this.#words).map(Number)
  }

  listAt(index: Index): string {
    const words = this.#words.slice(0, index + 1)
    const capitals = index >= this.upgradedAt ? words.splice(0, this.upgradedAt) : []
    return capitals.join('').toUpperCase() + words.join('')
  }

  /** The store as a reducer that refuses some commands. */
  reducer(): StoreMachine {
    const machine: StoreMachine = {
      ...store,
      apply: (contents, command, context) => {
        if (isRefused(command)) throw new Error('refused')
        this.#words[context.index] = command.value
        return store.apply(contents, command, context)
      },
      upgrade: (contents) => new Map([...contents].map(([key, list]) => [key, list.toUpperCase()])),
    }
    return Object.defineProperty(machine, 'version', { get: () => this.version })
  }

  /** Makes a durable store refuse the same commands. */
  durable(machine: DurableStore): DurableStore {
    type Results = readonly DurableResult<Written>[]
    const applyAll = machine.apply.bind(machine)
    const apply: DurableStore['apply'] = (entries) => {
      const accepted = entries.filter(({ command }) => !isRefused(command))
      for (const { index, command } of accepted) this.#words[index] = command.value
      const withRefusals = (results: Results): Results =>
        entries.map((entry) => results[accepted.indexOf(entry)] ?? { ok: false, error: 'refused' })
      const returned = applyAll(accepted)
      if (!isPromise(returned)) return withRefusals(returned)
      // Promises in virtual time do not chain.
      const then = (next: (results: Results) => void, fail: (error: unknown) => void): unknown =>
        returned.then((results) => next(withRefusals(results)), fail)
      return { then } as PromiseLike<Results>
    }
    return Object.assign(machine, { apply })
  }
}
