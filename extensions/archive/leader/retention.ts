import { isWhole, type Listed } from '../catalog.ts'

/**
 * Returns the backups of one lineage that can go. These stay:
 *
 * - the newest whole one, however old it is;
 * - each whole one since `oldest`, and the one before, which has the state at that time;
 * - any other since `oldest`, until a whole one has replaced it: its upload may be under way.
 */
export function expired(lineage: readonly Listed[], oldest: number): Listed[] {
  const whole = lineage.filter(isWhole)
  const needed = [whole.at(-1), whole.findLast(({ time }) => time <= oldest)]
  const isReplaced = (it: Listed): boolean =>
    whole.some(({ index, time }) => index >= it.index && time > it.time)
  return lineage.filter((it) =>
    isWhole(it)
      ? it.time <= oldest && !needed.includes(it)
      : isReplaced(it) || (it.time <= oldest && it.state === 'unfinished'),
  )
}
