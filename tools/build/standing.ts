import ts from 'typescript'

/** These helpers stay out of `rxraft/internal`, because they need Node.js or belong to an extension that imports it. */
const HELPERS: Readonly<Record<string, string>> = {
  admin: 'adminForHandle',
  coordination: 'checkCommand checkCoordination checkQuery namesIn serverForThread',
  replica: 'leaveInSteps replicaInMemory',
  'storage/file': 'claimDirectory ClaimedDirectory diskSpace Place SharedDirectory Space',
  'transport/tcp': 'certifiedId endings renewals',
}

/** The API pages show only what is `public`. */
export type Standing = 'public' | 'deprecated' | 'internal'

/** Whether a name is deprecated where it is declared, or by an export on its way. */
export function isDeprecated(checker: ts.TypeChecker, symbol: ts.Symbol): boolean {
  if (symbol.declarations?.every((it) => ts.getJSDocDeprecatedTag(it) !== undefined)) return true
  const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0
  return isAlias && isDeprecated(checker, checker.getImmediateAliasedSymbol(symbol)!)
}

/** Says who an export is for. `entry` is a key of `LIBRARY`. */
export function standingOf(checker: ts.TypeChecker, entry: string, symbol: ts.Symbol): Standing {
  if (entry === 'internal' || HELPERS[entry]?.split(' ').includes(symbol.name)) return 'internal'
  return isDeprecated(checker, symbol) ? 'deprecated' : 'public'
}
