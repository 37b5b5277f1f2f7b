import { fileURLToPath } from 'node:url'
import { describe, expect, it, onTestFinished } from 'vitest'
import { newDirectory } from '../extensions/replica/support.ts'
import { importWithDriver } from '../e2e/oldSqlite.ts'
import * as today from './bookings.ts'

const PROGRAM = fileURLToPath(new URL('bookings.ts', import.meta.url))
const SEATS = ['1A', '2B', '3C']

describe.each([
  ['a table', '0.4'],
  ['SQLite', '0.4'],
  ['a table', '0.6'],
  ['SQLite', '0.6'],
  ['a table', '0.7'],
  ['SQLite', '0.7'],
  ['a table', '0.8'],
  ['SQLite', '0.8'],
] as const)('%s with jobs, written by %s', (kind, release) => {
  /** One booking is in a snapshot, and one in the log behind it. */
  async function written() {
    const directory = newDirectory()
    const old = (await importWithDriver<typeof today>(PROGRAM, release)).start(kind, directory)
    await old.book('1A')
    await old.snapshot()
    await old.book('2B')
    const backup = await old.backup()
    await old.stop()
    return { directory, backup }
  }

  async function afterAnotherBooking(directory: string) {
    const server = today.start(kind, directory)
    onTestFinished(async () => void (await server.stop()))
    await server.book('3C')
    return server.contents()
  }

  it('opens whole from its directory', async () => {
    const { directory } = await written()
    expect(await afterAnotherBooking(directory)).toEqual({ seats: SEATS, mails: SEATS })
  })

  it('returns whole from its backup', async () => {
    const directory = newDirectory()
    await today.restore(directory, (await written()).backup)
    expect(await afterAnotherBooking(directory)).toEqual({ seats: SEATS, mails: SEATS })
  })
})
