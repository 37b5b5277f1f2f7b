import { EntryFailed } from '../../../lib/protocol/errors.ts'
import type { Index } from '../../../lib/protocol/types.ts'
import type { Reporting } from '../../notices/notices.ts'
import type { EngineSettings } from '../../../lib/options/settings.ts'

/** Called just before an entry runs. Returns the error of one that must not. */
export type Veto = (index: Index) => EntryFailed | undefined

/** Carries out the option `failEntries`. */
export function vetoOf({
  failEntries,
  notices,
}: Pick<EngineSettings, 'failEntries'> & Reporting): Veto | undefined {
  if (failEntries === 'find') {
    return (index) => void notices.report('applying-entry', `applying entry ${index}`)
  }
  if (failEntries.length === 0) return undefined
  return (index) => {
    if (!failEntries.includes(index)) return undefined
    const error = new EntryFailed(index)
    notices.report('entry-failed', error.message)
    return error
  }
}
