import type { DriverName } from 'rxraft/machine/sqlite'
import { DRIVER_NAMES, loadDriver } from '../../adapters/machine/sqlite/drivers.ts'

function isPresent(name: DriverName): boolean {
  try {
    loadDriver(name)
    return true
  } catch {
    return false
  }
}

/** The drivers that `SQLITE_DRIVERS` lists, or else libsql and the others that are present. */
export const drivers =
  (process.env.SQLITE_DRIVERS?.split(',') as DriverName[] | undefined) ??
  DRIVER_NAMES.filter((name) => name === 'libsql' || isPresent(name))
