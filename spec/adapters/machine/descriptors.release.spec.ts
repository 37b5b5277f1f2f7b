import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { loadDriver } from '../../../adapters/machine/sqlite/drivers.ts'
import { Waits } from '../../../adapters/machine/sqlite/files/waits.ts'
import { drivers, temporaryPath } from './support.ts'

const PROGRAM = fileURLToPath(new URL('./shortage.js', import.meta.url))

describe.each(drivers)('a machine with %s', (driver) => {
  it.skipIf(process.platform === 'win32').each(['main', 'worker'])(
    'waits for descriptors, and applies each command once, in the %s thread',
    async (thread) => {
      const program = [process.execPath, PROGRAM, temporaryPath(), driver, thread]
      const script = 'ulimit -n 128 && exec "$0" "$@"'
      const { stdout } = await promisify(execFile)('sh', ['-c', script, ...program])
      expect(JSON.parse(stdout)).toEqual({
        migrated: [{ n: 0, bytes: 300_000 }],
        hasRepeated: true,
        updated: [{ n: 1, bytes: 400_000 }],
        fingerprint: 120,
        read: [{ n: 2, bytes: 400_000 }],
        lacks: 'descriptors',
        hasStopped: true,
      })
    },
  )

  it('does not wait for a file that it cannot open for another reason', async () => {
    const connect = () => loadDriver(driver).connect(`${temporaryPath()}/missing/test.db`)
    await expect(new Waits(temporaryPath()).run(connect)).rejects.toThrow(/unable to open/i)
  })
})
