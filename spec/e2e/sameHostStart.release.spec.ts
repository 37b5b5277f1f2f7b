import { writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { expect, it } from 'vitest'
import { startNode } from '../../tools/rig/child.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { forTest } from '../support/forTest.ts'

/** A replica that leaves is never ready, so the stop finds `ready()` waiting. */
const program = (stop: string, more: string) => `
  import cluster from 'node:cluster'
  import { replica } from ${JSON.stringify(resolve('dist/replica.js'))}
  if (cluster.isPrimary) cluster.fork().on('exit', (code) => process.exit(code ?? 2))
  else {
    const machine = { initial: 0, apply: (n) => [n, n] }
    const node = await replica({ machine, directory: 'data', sameHost: true, log: false })
    await node.ready()
    const leaving = new Promise((resolve) => node.isReady$.subscribe((is) => is || resolve()))
    ${stop}
    await leaving
    await node.ready()${more}
  }`

const SIGNAL = `process.kill(process.pid, 'SIGTERM')`
const LISTENER = `process.on('SIGTERM', () => node.leave().then(() => process.exit()))`

it.each([
  ['a signal', 0, SIGNAL, '', /^$/],
  ['a signal for which the program listens', 0, `${LISTENER}; ${SIGNAL}`, '', /^$/],
  ['a disconnect', 0, 'cluster.worker.disconnect()', '', /^$/],
  ['a signal with a bug', 1, SIGNAL, `.catch(() => { throw new Error('a bug') })`, /a bug/],
])('with `sameHost`, %s during ready() ends with %i', async (_, code, stop, more, output) => {
  const cwd = newDirectory()
  writeFileSync(join(cwd, 'main.mjs'), program(stop, more))
  const child = forTest(startNode(['main.mjs'], { cwd }))
  const exit = await child.exited
  expect(child.output()).toMatch(output)
  expect(exit.code).toBe(code)
})
