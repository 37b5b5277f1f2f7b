import { existsSync, symlinkSync } from 'node:fs'
import { expect, it } from 'vitest'
import { Waits } from '../../../adapters/machine/sqlite/files/waits.ts'
import { temporaryPath } from './support.ts'

const failure = (fields: object) => Object.assign(new Error('disk I/O error'), fields)
const INDEX = { code: 'SQLITE_IOERR_SHMSIZE' }

it.each([
  ["is repeated if the WAL's index could not grow", INDEX, 1, ['done', 2]],
  ['is repeated for the same error of node:sqlite', { errcode: 4874 }, 1, ['done', 2]],
  ['is repeated for an error with that cause', { cause: failure(INDEX) }, 1, ['done', 2]],
  ['fails if that error stays', INDEX, Infinity, ['failed', 5]],
  ['is not repeated after a failed sync', { code: 'SQLITE_IOERR_FSYNC' }, 1, ['failed', 1]],
])('on a disk that has space again, a step %s', async (_, fields, failures, expected) => {
  let tries = 0
  const step = () => (++tries > failures ? 'done' : Promise.reject(failure(fields)))
  const outcome = await new Waits(temporaryPath()).run(step).catch(() => 'failed')
  expect([outcome, tries]).toEqual(expected)
})

it.skipIf(!existsSync('/dev/full'))(
  'repeats a step if the disk has space again right after the first probe',
  async () => {
    const path = temporaryPath()
    // The probe removes this link, so only the first one finds a full disk.
    symlinkSync('/dev/full', `${path}-probe`)
    let tries = 0
    const step = () => {
      if (++tries === 1) throw failure({ code: 'SQLITE_IOERR_WRITE' })
      return 'done'
    }
    expect([await new Waits(path).now(step), tries]).toEqual(['done', 2])
  },
)
