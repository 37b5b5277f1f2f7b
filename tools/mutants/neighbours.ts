import type { Mutant } from './mutant.ts'

const names = {
  known: [],
  file: 'adapters/net/knownNames.ts',
  setting: { spec: 'spec/adapters/net/knownNames.quick.spec.ts' },
}

const commands = {
  known: [],
  file: 'node/machines/decodedCommands.ts',
  setting: { spec: 'spec/node/machines/decodedCommands.quick.spec.ts' },
}

/** Defects in sharing the thread pool and the heap with the application. */
export const neighbours: readonly Mutant[] = [
  {
    ...names,
    name: 'dial-waits-for-the-pool',
    defect: 'A dial of a known name waits for its lookup.',
    find: 'if (known === undefined) return found$',
    replace: 'return found$',
  },
  {
    ...names,
    name: 'address-outlives-its-name',
    defect: 'A server dials the last address of a name that no longer exists.',
    find: 'if (error === null || isGone(error))',
    replace: 'if (error === null)',
  },
  {
    ...commands,
    name: 'commands-without-a-budget',
    defect: 'Each commit may hold as much memory as all of them together.',
    find: 'this.#kept += memory',
    replace: '',
  },
  {
    ...commands,
    name: 'budget-renewed-too-early',
    defect: 'Results that wait for the disk no longer count against the budget.',
    find: 'if (index >= this.#lastKept) this.#kept = 0',
    replace: 'this.#kept = 0',
  },
]
