import { join } from 'node:path'
import { expect, it } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { compile } from '../../tools/rig/bundle.ts'
import { startNode } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'
import type { Settings } from './rolloutReplica.ts'

async function replicas() {
  const root = newDirectory()
  const program = compile('spec/e2e/rolloutReplica.ts', { rxraft: 'sources' })
  const ports = await freePorts(6)
  const discover = ports.slice(3).map((port) => `127.0.0.1:${port}`)
  return (i: number, release: Settings['release'], name = String(i)) => {
    const [port, listen, directory] = [ports[i]!, discover[i]!, join(root, name)]
    const settings: Settings = { release, directory, discover, listen, port }
    const child = forTest(startNode([program, JSON.stringify(settings)]))
    const ask = (path: string): Promise<unknown> =>
      fetch(`http://127.0.0.1:${port}/${path}`).then(
        (response) => (response.ok ? response.json() : undefined),
        () => undefined,
      )
    /** What a rollout waits for. */
    const probe = async () =>
      (await ask('raft/readyz')) ? 'ready' : child.process.exitCode === null ? undefined : 'stopped'
    return Object.assign(child, {
      outcome: () => eventually(probe, `replica ${i} to be ready or to stop`),
      get: (path: string) => eventually(() => ask(path), `an answer to ${path}`),
    })
  }
}

it('a rollout of a broken release stops at the first replica, and its rollback needs no repair', async () => {
  const start = await replicas()
  const [a, b, c] = [start(0, 'first'), start(1, 'first'), start(2, 'first')]
  for (const replica of [a, b, c]) expect(await replica.outcome()).toBe('ready')
  await c.get('1A')
  await c.end('SIGKILL')

  // Its own disk knows, and a new disk asks the others.
  for (const [name, where] of [
    ['2', 'before'],
    ['new', 'on '],
  ] as const) {
    const broken = start(2, 'renamed', name)
    expect(await broken.outcome()).toBe('stopped')
    await broken.exited
    expect(broken.output()).toMatch(new RegExp(`command "book" at entry \\d+ succeeded ${where}`))
    expect(broken.output()).not.toMatch(/^(ready\(\)|isReady\$)$/m)
    await (name === 'new' ? a.get('3C') : b.get('2B'))
  }

  const back = start(2, 'first', 'new')
  expect(await back.outcome()).toBe('ready')
  for (const replica of [a, b, back]) {
    expect(await replica.get('all')).toEqual({ '1A': 'ada', '2B': 'ada', '3C': 'ada' })
    expect(replica.output()).not.toMatch(/differ/)
  }
})
