import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { compile } from '../../../../tools/rig/bundle.ts'
import { Child } from '../../../../tools/rig/child.ts'
import { freePorts } from '../../../../tools/rig/ports.ts'
import { removeDirectory } from '../../../support/removeDirectory.ts'

const PROGRAM = 'spec/node/machines/restoring/heapProcess.ts'

/** A small heap, and one with room for all, in MiB. */
export const [SMALL, LARGE] = [40, 512]

/** The rows that take about this share of the small heap, with the 11.5 MiB of an empty server. */
export const rowsFor = (share: number): number =>
  Math.round(((share * SMALL - 11.5) * 2 ** 20) / 565)

/** Runs the voter `a` and the learner `b` of `heapProcess.ts`. */
export async function heapServers(kind: 'table' | 'map' = 'table') {
  const root = mkdtempSync(join(tmpdir(), 'rxraft-heap-'))
  const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  const running = new Map<string, Child>()
  onTestFinished(async () => {
    await Promise.all([...running.values()].map((child) => child.end()))
    await removeDirectory(root)
  })
  return async (id: 'a' | 'b', heap: number) => {
    await running.get(id)?.end()
    const program = compile(PROGRAM, { rxraft: 'sources' })
    const options = JSON.stringify({ id, directory: join(root, id), peers: { a, b }, kind })
    const line = [process.execPath, '--expose-gc', `--max-old-space-size=${heap}`, program, options]
    // A crash must leave no core dump.
    const child = new Child('sh', ['-c', 'ulimit -c 0 && exec "$@"', 'sh', ...line])
    running.set(id, child)
    child.process.stdin!.on('error', () => undefined)
    let answers = 0
    const ask = async (order: string): Promise<number> => {
      child.process.stdin!.write(`${order}\n`)
      return Number(await child.line(answers++))
    }
    return { child, ask }
  }
}
