import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { compile } from '../../../tools/rig/bundle.ts'
import { newDirectory } from '../../extensions/replica/support.ts'

interface Host {
  readonly gibibytes?: number
  readonly isStderrFull?: boolean
  readonly flags?: readonly string[]
}

/** Resolves with the output of `hostProcess.ts`. Rejects if that does not exit with 0. */
export function runOn({ gibibytes, isStderrFull, flags = [] }: Host, machine: string) {
  const program = compile('spec/adapters/disk/hostProcess.ts', { rxraft: 'dist' })
  const limit = gibibytes === undefined ? '' : `ulimit -c 0; ulimit -v ${gibibytes * 2 ** 20};`
  const script = `${limit} exec "$0" "$@" ${isStderrFull ? '2>/dev/full' : ''}`
  const values = [
    '-c',
    script,
    process.execPath,
    '--no-warnings',
    ...flags,
    program,
    newDirectory(),
    machine,
  ]
  return promisify(execFile)('sh', values, { timeout: 100_000 })
}

const PERMISSIONS = ['fs-read=*', 'fs-write=*', 'worker', 'addons', 'net']

/** The flags of the permission model, with all that this Node.js knows but one. */
export function allBut(missing: string): string[] {
  const knows = (flag: string) => process.allowedNodeEnvironmentFlags.has(flag)
  const allowed = PERMISSIONS.map((name) => `--allow-${name}`).filter(knows)
  const model = knows('--permission') ? '--permission' : '--experimental-permission'
  return [model, ...allowed.filter((flag) => !flag.startsWith(missing))]
}
