import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { systemError } from '../storage/faulty.ts'
import { drivers, opened, TABLE } from './support.ts'

function failOnce(call: 'fstatSync' | 'readSync'): Error {
  const cause = systemError('EIO')
  const spy = vi.spyOn(fs, call).mockImplementationOnce(() => {
    throw cause
  })
  syncBuiltinESMExports()
  onTestFinished(() => (spy.mockRestore(), syncBuiltinESMExports()))
  return cause
}

/** Changes the time of the file, as a write by another program does. */
async function touch(path: string): Promise<void> {
  const { ctimeMs, mode } = fs.statSync(path)
  await eventually(() => (fs.chmodSync(path, mode), fs.statSync(path).ctimeMs !== ctimeMs))
}

describe.each(drivers)('a query of %s gets a StorageError, and the next one works,', (driver) => {
  it.each([
    ['the look at the file', 'fstatSync', false],
    ['the comparison of a changed file', 'readSync', true],
  ] as const)('if the disk fails %s', async (_, call, isChanged) => {
    const { path, transact, ids } = await opened(driver)
    await transact(TABLE, 'insert into t values (1, 1)')
    if (isChanged) await touch(path)
    const cause = failOnce(call)
    const failure: unknown = await ids().catch((error: unknown) => error)
    expect(failure).toMatchObject({ code: 'storage', cause })
    expect(String(failure)).toContain(`refused to read ${path}`)
    expect(await ids()).toEqual([1])
  })
})

it.each(drivers)('%s repeats a comparison that the disk has failed', async (driver) => {
  const { machine, path, transact } = await opened(driver)
  const { guard } = machine as unknown as { guard: () => Promise<void> | undefined }
  await transact(TABLE)
  await touch(path)
  const cause = failOnce('readSync')
  await expect(guard()).rejects.toMatchObject({ cause })
  await expect(guard()).resolves.toBeUndefined()
  expect(guard()).toBeUndefined()
})
