// Finds two schedules of one coordinator that have the same name, and so take each other's firings.

import { Observable, Subscription } from 'rxjs'
import type { Link } from './link.ts'
import type { Timetable } from './timetable.ts'

/** A program may subscribe to the successor of a schedule before it ends the old subscription. */
const WARN_AFTER_MS = 3_000

/** One subscription to a schedule. */
interface Use {
  readonly timetable: Timetable
  /** The handler of `run`, or the encoded value of `repeat`. A plain subscriber has none. */
  readonly work: unknown
}

const usesOfLinks = new WeakMap<Link, Map<string, Set<Use>>>()

const timesOf = ({ timetable }: Use): string => `'${timetable.expression}' in ${timetable.timeZone}`

const isSameWork = (a: unknown, b: unknown): boolean =>
  a instanceof Uint8Array && b instanceof Uint8Array
    ? a.length === b.length && a.every((byte, at) => byte === b[at])
    : a === b

function differenceOf(a: Use, b: Use): string | undefined {
  if (timesOf(a) !== timesOf(b)) return `as ${timesOf(a)} and as ${timesOf(b)}`
  return isSameWork(a.work, b.work) ? undefined : 'with different handlers or values'
}

/** Counts as a use of the name while it is subscribed to, and warns if another one differs. Never emits. */
export const usingName = (link: Link, name: string, timetable: Timetable, work?: unknown) =>
  new Observable<never>(() => {
    const byName = usesOfLinks.get(link) ?? new Map<string, Set<Use>>()
    const uses = byName.get(name) ?? new Set<Use>()
    const use = { timetable, work }
    const check = (): void => {
      const difference = [...uses].map((other) => differenceOf(other, use)).find(Boolean)
      if (difference === undefined) return
      link.warnOnce(
        'schedule-name-shared',
        name,
        `this process runs the schedule ${JSON.stringify(name)} twice, ${difference}. ` +
          'The cluster knows a schedule by its name, so the two take firings from each other: give each a name of its own',
      )
    }
    const isRival = [...uses].some((other) => differenceOf(other, use) !== undefined)
    const checking = isRival ? link.scheduler.schedule(check, WARN_AFTER_MS) : Subscription.EMPTY
    usesOfLinks.set(link, byName.set(name, uses.add(use)))
    return () => {
      checking.unsubscribe()
      uses.delete(use)
      if (uses.size === 0) byName.delete(name)
    }
  })
