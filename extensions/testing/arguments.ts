// A check that ignores an argument passes without testing what its caller meant.
import { optionCheck } from '../../lib/options/optionCheck.ts'
import { ConfigError } from '../../lib/protocol/errors.ts'

const NAMES = {
  machineLaws: 'commands queries codec pureQueries',
  storageLaws: 'module execArgv',
  workload: 'clients think keys streams',
  administration: 'changes transfers',
}

const checkNames = /* @__PURE__ */ optionCheck(NAMES)

export const refuseUnknownNames = (call: keyof typeof NAMES, options: object | undefined): void =>
  checkNames(call, options, true)

/** Throws `ConfigError` for more than `count` arguments. */
export function refuseSurplus(call: string, given: number, count: number): void {
  if (given > count)
    throw new ConfigError(`the number of arguments of ${call}`, given, `at most ${count}`)
}
