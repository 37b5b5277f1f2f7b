import { sqlite, type SqliteOptions } from 'rxraft/machine/sqlite'
import { machineLaws } from 'rxraft/testing'
import { describe, it } from 'vitest'
import { drivers, NOTES, SAMPLES, temporaryPath } from './support.ts'

const notes = (await import(NOTES.href)) as SqliteOptions<unknown, unknown, string, unknown>

describe.each(drivers)('a machine with %s', (driver) => {
  machineLaws(it, () => sqlite(temporaryPath(), { ...notes, driver }), SAMPLES)
})
