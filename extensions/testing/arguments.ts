// A check that ignores an argument passes without testing what its caller meant.
import { optionCheck } from '../../lib/options/optionCheck.ts'
import { ConfigError } from '../../lib/protocol/errors.ts'

const NAMES = {
  machineLaws: 'commands queries codec pureQueries',
  storageLaws: 'module execArgv',
}

export const refuseUnknownNames = /* @__PURE__ */ optionCheck(NAMES)

/** Throws `ConfigError` for more than `count` arguments. */
export function refuseSurplus(call: string, given: number, count: number): void {
  if (given > count)
    throw new ConfigError(`the number of arguments of ${call}`, given, `at most ${count}`)
}
