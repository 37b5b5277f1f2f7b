import { startNode } from '../rig/child.ts'
import type { Catch, Hunt } from './hunt.ts'

/**
 * Runs a bundled hunt in a process of its own, which may take so many seconds of real time. Throws when
 * it ends without a result: a mutant that hangs or breaks the simulator itself proves nothing.
 */
export async function hunting(module: string, hunt: Hunt, limit: number): Promise<Catch | null> {
  // Simulated clusters allocate much, so a large young generation saves them garbage collections.
  const heap = ['--min-semi-space-size=64', '--max-semi-space-size=64']
  const args = [...heap, '--input-type=module', '-', JSON.stringify(hunt)]
  const child = startNode(args)
  child.process.stdin!.on('error', () => undefined) // a child that dies early says why on stderr
  child.process.stdin!.end(module)
  const { code, signal } = await child.endWithin(limit * 1000)
  if (signal !== null) throw new Error(`no result within ${limit} s`)
  if (code !== 0)
    throw new Error(child.stderr.split('\n').find((line) => /Error/.test(line)) ?? `exit ${code}`)
  return JSON.parse(child.stdout.trim().split('\n').at(-1)!) as Catch | null
}
