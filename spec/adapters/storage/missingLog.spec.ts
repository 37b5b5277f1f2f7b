import { mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { pool } from '../../../adapters/disk/calls.ts'
import { fileSystemOn } from '../../../adapters/disk/fileSystem.ts'
import { lookForLog } from '../../../adapters/storage/missingLog.ts'
import { temporaryDirectories } from './directories.ts'

const directories = temporaryDirectories()

function replace(path: string): void {
  writeFileSync(`${path}.new`, '')
  renameSync(`${path}.new`, path)
}

describe.each([
  ['a quick write asks no other thread', 1, 0],
  ['a slow write asks another thread', 26, 1],
])('the look after %s', (_, writeMs, calls) => {
  it.each([
    ['accepts the same file', () => undefined, /^undefined$/],
    ['notices a deleted file', rmSync, /deleted or moved the log/],
    ['notices a replaced file', replace, /replaced the log/],
  ])('and %s', async (_, change, outcome) => {
    const directory = directories()
    const path = `${directory}/log`
    mkdirSync(directory, { recursive: true })
    writeFileSync(path, '')
    const now = vi.spyOn(performance, 'now').mockReturnValue(0)
    onTestFinished(() => now.mockRestore())
    const caller = { ...pool }
    const look = lookForLog((file, isSound) => fileSystemOn(caller).identify(file, isSound), path)
    await look()

    change(path)
    now.mockReturnValue(1_000)
    const asked = vi.spyOn(caller, 'call')
    expect(await look(1_000 - writeMs)!.then(String, String)).toMatch(outcome)
    expect(asked).toHaveBeenCalledTimes(calls)
  })
})
