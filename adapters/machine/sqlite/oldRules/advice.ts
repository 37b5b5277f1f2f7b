// Logs replay with the text of a refusal, so better advice is added only for the caller.
import { parse } from '../statements/parse.ts'
import { refusalOfPragma } from '../migrations/pragmas.ts'
import type { Rules } from '../statements/rules.ts'

const EXACT_REMEDIES = {
  command: '. This statement is safe, and runs once you have called node.promises.seal(2)',
  migration: '. This statement is safe, and runs in a migration that is SQL',
  query: '',
}

const TUNING_LEVEL = 3
const TUNING_REMEDY = `. A migration skips this statement once you have called node.promises.seal(${TUNING_LEVEL})`

function isAccepted(sql: string, rules: Rules): boolean {
  try {
    parse(sql, rules)
    return true
  } catch {
    return false
  }
}

/** Returns how to improve the text of an error that contains `refusal`. */
export function adviceFor(
  sql: string,
  rules: Rules,
  refusal: string,
): ((text: string) => string) | undefined {
  if (isAccepted(sql, { ...rules, isExact: true }))
    return (text) => text + EXACT_REMEDIES[rules.purpose]
  if (isAccepted(sql, { ...rules, level: TUNING_LEVEL })) return (text) => text + TUNING_REMEDY
  const ofPragma = rules.purpose === 'migration' && typeof sql === 'string' && refusalOfPragma(sql)
  return ofPragma ? (text) => text.replace(refusal, () => ofPragma) : undefined
}
