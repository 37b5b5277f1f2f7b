import { existsSync, symlinkSync, writeFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { Checkpointer } from '../../../adapters/machine/sqlite/files/checkpointer.ts'
import { loadDriver, type Driver } from '../../../adapters/machine/sqlite/drivers.ts'
import { Waits } from '../../../adapters/machine/sqlite/files/waits.ts'
import { drivers, opened, TABLE, temporaryPath } from './support.ts'

/** The first checkpoint fails as SQLite's does under a quota. The disk has space again once its connection closes. */
const LIBRARY = `
const { existsSync, rmSync, writeFileSync } = require('node:fs')
module.exports = class {
  constructor(path) { this.path = path }
  exec() {}
  close() { rmSync(this.path + '-probe', { force: true }), writeFileSync(this.path, '') }
  prepare() {
    if (!existsSync(this.path)) throw new Error('disk I/O error')
    return { all: () => [{ log: 3, checkpointed: 3 }] }
  }
}`

it.skipIf(!existsSync('/dev/full')).each([
  ['waits if the disk was full when it failed', true, { log: 3, checkpointed: 3 }],
  ['fails if the disk had space', false, expect.stringContaining('disk I/O error') as unknown],
])('a checkpoint %s', async (_, isFull, expected) => {
  const path = temporaryPath()
  const module = `${path}.cjs`
  writeFileSync(module, LIBRARY)
  if (isFull) symlinkSync('/dev/full', `${path}-probe`)
  const checkpointer = new Checkpointer({ module } as Driver, path, new Waits(path))
  expect(await checkpointer.run('passive').catch(String)).toEqual(expected)
  await checkpointer.close()
})

describe.each(drivers)('%s', (name) => {
  it.each(['before the copy', 'after the copy', 'in the check'])(
    'leaves no reader open after a checkpoint that fails %s',
    async (moment) => {
      const { path, transact } = await opened(name)
      await transact(TABLE)
      const faults = new Set([moment])
      const pass = (now: string) =>
        faults.delete(now) ? Promise.reject(new Error('EIO')) : Promise.resolve()
      const checkpointer = new Checkpointer(loadDriver(name), path, new Waits(path), {
        copying: (copy) =>
          pass('before the copy')
            .then(copy)
            .finally(() => pass('after the copy')),
        check: () => pass('in the check'),
      })
      await expect(checkpointer.run('passive')).rejects.toThrow('EIO')
      await transact('insert into t values (1, 1)')
      expect(await checkpointer.run('truncate')).toMatchObject({ busy: 0, log: 0 })
      await checkpointer.close()
    },
  )
})

it('a driver is looked up only once, because a deploy may remove it', () => {
  expect(loadDriver('libsql')).toBe(loadDriver('libsql'))
})

it.each(drivers)('%s checkpoints and checks after a deploy has removed its code', async (name) => {
  const { path, transact } = await opened(name)
  await transact(TABLE)
  const driver = { ...loadDriver(name), module: `${path}.removed.js` }
  const checkpointer = new Checkpointer(driver, path, new Waits(path))
  const { log, checkpointed } = await checkpointer.run('passive')
  expect([log > 0, checkpointed]).toEqual([true, log])
  expect(await (await checkpointer.beginCheck()).finding).toBeUndefined()
  await transact('insert into t values (1, 1)')
  expect(await checkpointer.run('truncate')).toMatchObject({ busy: 0, log: 0 })
  await checkpointer.close()
})
