import type { ArchiveStatus } from 'rxraft'
import type { Sentence } from '../view.ts'
import { formatCount, formatDuration } from './format.ts'
import type { Situation } from './members.ts'

/** What a loss of all servers would cost, and which targets fail. Nothing without an archive. */
export function archiveSentences({ source, leader }: Situation): Sentence[] {
  const archives = (source.facts.id === leader?.id && source.facts.archives) || []
  if (archives.length === 0) return []
  const failing = archives.filter(({ isFailing }) => isFailing)
  const best = archives.reduce((a, b) => (b.lag < a.lag ? b : a))
  return [
    ...failing.map(({ target }) => [
      { strong: `Backups to ${target} fail.` },
      ' The log says why.',
    ]),
    [costOf(best)],
  ]
}

function costOf({ index, lag, behind }: ArchiveStatus): string {
  if (index === undefined) return 'No backup is known: a loss of all servers could cost all data.'
  if (lag === 0) return 'The archive has every write.'
  const entries = `${formatCount(lag)} ${lag === 1 ? 'entry' : 'entries'}`
  return `A loss of all servers would cost ${entries} of the last ${formatDuration(behind)}.`
}
