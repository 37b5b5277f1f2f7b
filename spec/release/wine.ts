import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { execute } from '../e2e/npm.ts'
import type { Launcher } from '../e2e/runtimes/cases.ts'
import { installOnce } from '../e2e/runtimes/install.ts'
import { Child } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'

/** docs/reference/runtimes.md names this version. */
export const NODE = 22

const NEEDED = {
  wine: 'on Debian or Ubuntu, run `apt-get install --no-install-recommends wine wine64`',
  micromamba: 'put it on your PATH. It fetches Node.js for Windows from conda-forge',
}

function requireProgram(name: keyof typeof NEEDED): void {
  if (spawnSync(name, ['--version']).error !== undefined)
    throw new Error(`the tests for Windows need ${name}: ${NEEDED[name]}`)
}

/** The overrides keep wine from downloading .NET and a browser. */
const environmentOf = (prefix: string): NodeJS.ProcessEnv => ({
  PATH: process.env['PATH'],
  HOME: prefix,
  LANG: 'C.UTF-8',
  WINEPREFIX: prefix,
  WINEDEBUG: '-all',
  WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe=',
})

/** Runs a program to its end. The output goes through a file, because under wine it cannot be a pipe. */
export async function runToEnd({
  program,
  args,
  env,
}: Omit<Launcher, 'stopSignal'>): Promise<string> {
  const path = join(tmpdir(), `rxraft-wine-${crypto.randomUUID()}.log`)
  onTestFinished(() => fs.rmSync(path))
  const child = forTest(new Child(program, args, { env, log: path }))
  const { code } = await child.exited
  const output = child.output()
  if (code !== 0) throw new Error(`${program} ${args.join(' ')} ended with ${code}:\n${output}`)
  return output
}

/** Resolves with Node.js for Windows, under wine. The first run on a machine installs it. */
export async function windowsNode(): Promise<Launcher> {
  requireProgram('wine')
  const home = await installOnce(`windows-node-${NODE}`, async (folder) => {
    requireProgram('micromamba')
    const source = ['--platform', 'win-64', '--override-channels', '-c', 'conda-forge']
    const target = ['-p', join(folder, 'node'), `nodejs=${NODE}`]
    await execute('micromamba', ['create', '-q', '-y', ...source, ...target])
    const env = environmentOf(join(folder, 'wine'))
    // Node.js refuses to start on the version of Windows that wine 8 reports by default.
    const version = ['reg', 'add', 'HKCU\\Software\\Wine', '/v', 'Version', '/d', 'win10', '/f']
    await runToEnd({ program: 'wine', args: version, env })
    await runToEnd({ program: 'wineserver', args: ['--wait'], env })
  })
  const env = environmentOf(join(home, 'wine'))
  // Wine turns this signal into Ctrl-C.
  return { program: 'wine', args: [join(home, 'node/node.exe')], env, stopSignal: 'SIGINT' }
}
