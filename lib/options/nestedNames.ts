import { optionCheck } from './optionCheck.ts'

/** Checks an option whose value has options of its own. */
export const checkNestedNames = /* @__PURE__ */ optionCheck({
  adaptiveTimeouts: 'atLeast',
  consistency: 'within atLeast',
  https: 'cert key',
  tls: 'ca cert key',
})
