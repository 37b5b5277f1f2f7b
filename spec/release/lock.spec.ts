import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { describe, expect, it, onTestFinished } from 'vitest'
import { isHeld } from '../../adapters/storage/file/lock.ts'
import { bundle } from '../../tools/rig/bundle.ts'
import { programOf, type Runtime } from '../e2e/runtimes/install.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'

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
  const child = spawn(await programOf(runtime), [...flags, script, path, 'stay'], {
    env,
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const exited = once(child, 'exit')
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL')
    await exited
  }
  onTestFinished(kill)
  for await (const result of createInterface(child.stdout)) return { result, kill }
  throw new Error(`${runtime} ended without a result`)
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
