import { expect, it, onTestFinished } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'
import { blocksOf } from './blocks.ts'
import { folderWith, remove, start } from './run.ts'

const { code } = blocksOf('docs/reference/node.md').find(({ code }) => code.includes('rowsFrom'))!

const RUN_MS = 180_000

it(
  'the import of the guide resumes after a shutdown and a crash, and stores each of a million rows once',
  { timeout: 3 * RUN_MS },
  async () => {
    // With a new key for each row, one that is stored twice shows in the count.
    const counting = code.replace('users.with(row,', 'users.with(state.users.size,')
    expect(counting).not.toBe(code)
    const folder = folderWith(counting)
    onTestFinished(() => remove(folder))
    for (const [signal, row, exitCode] of [
      ['SIGTERM', 100_000, 0],
      ['SIGKILL', 600_000, null],
    ] as const) {
      const child = start(folder)
      onTestFinished(() => child.signal('SIGKILL'))
      await eventually(() => child.stdout.includes(`at row ${row}`), `row ${row}`, {
        within: RUN_MS,
      })
      child.signal(signal)
      expect((await child.endWithin(RUN_MS)).code, child.stderr).toBe(exitCode)
    }
    const last = start(folder)
    expect((await last.endWithin(RUN_MS)).code, last.stderr).toBe(0)
    expect(last.stdout).toContain('1000000 users')
    expect(last.stdout).not.toContain('at row 600000')
  },
)
