import { expect, it } from 'vitest'
import { Child, startNode } from '../../../tools/rig/child.ts'
import { forTest } from '../../support/forTest.ts'

const STAY = 'setInterval(() => {}, 1000)'

it('a wait for a line ends with the exit code and the output of a child that has exited', async () => {
  const child = startNode(['-e', 'console.log("one"); console.error("why"); process.exitCode = 3'])
  expect(await child.line(0)).toBe('one')
  await expect(child.line(1)).rejects.toThrow(/exited with 3:[^]*why/)
})

it('a program that does not exist is an error', async () => {
  await expect(new Child('./no-such-program', []).exited).rejects.toMatchObject({ code: 'ENOENT' })
})

it.skipIf(process.platform === 'win32')(
  'a kill reaches the whole group of a detached child',
  async () => {
    // The grandchild holds the pipes open, so `end` resolves only after its death.
    const code = `child_process.spawn(process.execPath, ['-e', 'console.log(1); ${STAY}'], { stdio: 'inherit' })`
    const child = forTest(startNode(['-e', code], { detached: true }))
    await child.line(0)
    expect(await child.end()).toEqual({ code: null, signal: 'SIGKILL' })
  },
)
