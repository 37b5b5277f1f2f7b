import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { isHeld } from '../../adapters/storage/file/lock.ts'
import { bundle } from '../../tools/rig/bundle.ts'
import { programOf, type Runtime } from '../e2e/runtimes/install.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { Child } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'

const directory = temporaryDirectories()
const script = await bundle(
  new URL('../adapters/storage/lockHolderProcess.ts', import.meta.url),
  directory(),
)

/** These variables keep Deno and Bun from contacting their makers. */
const env = { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' }

/** Opens the directory in a new process. `result` is `open`, or the code of its error. */
async function openOn(runtime: Runtime, path: string) {
  const flags = runtime === 'Deno' ? ['run', '--allow-all', '--no-config'] : []
  const args = [...flags, script, path, 'stay']
  const child = forTest(new Child(await programOf(runtime), args, { env }))
  return { result: await child.line(0), kill: () => child.end() }
}

describe.runIf(process.platform === 'linux')('the lock of file()', () => {
  it.each<[Runtime, Runtime]>([
    ['Bun', 'Bun'],
    ['Bun', 'Node.js'],
    ['Bun', 'Deno'],
    ['Node.js', 'Bun'],
    ['Deno', 'Bun'],
  ])('%s keeps out %s until it is killed, even if the lock file is deleted', async (one, other) => {
    const path = directory()
    const first = await openOn(one, path)
    expect(first.result).toBe('open')
    // Earlier releases find a holder on Bun only by this socket.
    const socket = connect(join(path, 'lock'))
    await once(socket, 'connect')
    socket.destroy()
    rmSync(join(path, 'lock'))
    expect(await isHeld(path)).toBe(true)
    expect((await openOn(other, path)).result).toBe('directory-locked')
    await first.kill()
    expect((await openOn(other, path)).result).toBe('open')
  })
})
