// Running tables share rows and texts with each other. A snapshot has a copy in each table, so a restore links them again.

import type { JobRow, Key, LockRow, ScheduleEntry, TableName, Tables, Timer } from './tables.ts'

type Entry = readonly [key: Key, row: unknown]

/** Returns an equal entry that shares what it can with the tables before it in `TABLE_NAMES`. */
export function linked(tables: Tables, name: TableName, entry: Entry): Entry {
  const [key, row] = entry
  const jobOfRow = () => tables.jobs.get([key[0]!, row as number])
  switch (name) {
    case 'timerOrder':
    case 'laneOrder':
      return [key, timerLike(tables, row as Timer)]
    case 'locks':
      return [key, claimLike(tables, row as LockRow)]
    case 'jobs':
      return [key, withOnceOfTimer(tables, key[0]!, row as JobRow)]
    case 'keyOrder':
      return [withText(key, jobOfRow()?.key), row]
    case 'once':
      return [withText(key, onceOfTimer(tables, key[0]!, key[1]!) ?? jobOfRow()?.once), row]
    case 'scheduledJobs':
      return [withText(key, jobOfRow()?.firing?.schedule), row]
    case 'scheduleCounts':
      return [withText(key, tables.storedSchedules.get(key)?.name), row]
    case 'schedulesByNext':
    case 'schedulesByAfter':
      return [key, scheduleEntryLike(tables, row as ScheduleEntry)]
    default:
      return entry
  }
}

/** Puts an equal string after the queue in a key. */
function withText<K extends Key>(key: K, text: Key[number] | undefined): K {
  if (text !== key[1]) return key
  const copy = key.slice()
  copy[1] = text!
  return copy as Key as K
}

/** A lane may list a former timer of the same subject. */
function timerLike({ timers }: Tables, timer: Timer): Timer {
  const known = timers.get(timer.subject)
  const isSame =
    known?.number === timer.number &&
    known.isStarted === timer.isStarted &&
    known.time === timer.time
  return isSame ? known : timer
}

function claimLike({ claims }: Tables, lock: LockRow): unknown {
  const { session, fence } = lock
  return claims.get([session, 'held', fence]) ?? claims.get([session, 'waiting', fence]) ?? lock
}

const onceOfTimer = ({ timers }: Tables, queue: Key[number], once: Key[number]) =>
  timers.get(['once', queue, once])?.subject[2] as string | undefined

function withOnceOfTimer(tables: Tables, queue: Key[number], job: JobRow): JobRow {
  const once = job.once === undefined ? undefined : onceOfTimer(tables, queue, job.once)
  return once === undefined ? job : { ...job, once }
}

function scheduleEntryLike(tables: Tables, entry: ScheduleEntry): ScheduleEntry {
  const schedule = tables.storedSchedules.get(entry)
  if (schedule === undefined) return entry
  const listed = tables.schedulesByNext.get([schedule.next, schedule.number])
  return listed?.[0] === entry[0] && listed[1] === entry[1]
    ? listed
    : withText(entry, schedule.name)
}
