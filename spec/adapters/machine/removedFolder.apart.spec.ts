import { mkdirSync, rmdirSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { drivers, opened, TABLE, temporaryPath } from './support.ts'

it.skipIf(process.platform === 'win32').each(drivers)(
  '%s gives a checked copy after a deploy has removed the working directory',
  async (driver) => {
    const { machine, transact } = await opened(driver)
    await transact(TABLE)
    const [before, release] = [process.cwd(), temporaryPath()]
    onTestFinished(() => process.chdir(before))
    mkdirSync(release)
    process.chdir(release)
    rmdirSync(process.cwd())
    const snapshot = await machine.snapshot()
    expect(await snapshot.check!()).toBeUndefined()
    await snapshot.close()
  },
)
