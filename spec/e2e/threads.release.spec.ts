import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { blocksOf } from '../docs/blocks.ts'
import { folderWith, remove } from '../docs/run.ts'
import { startNode } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'

const codeOf = (name: string): string =>
  blocksOf('docs/guide/threads.md').find(({ marks }) => marks.includes(name))!.code

/** The main thread is blocked until a byte arrives, and then adds 1. It does so twice. */
const BLOCKING = `
const { readSync, writeSync } = await import('node:fs')
for (let i = 0; i < 2; i++) {
  writeSync(1, 'blocked\\n')
  readSync(0, Buffer.alloc(1))
  console.log(await call('apply', 1))
}`

it("the guide's nodes in threads elect and commit while the main threads are blocked", async () => {
  const cwd = folderWith('')
  onTestFinished(() => remove(cwd))
  writeFileSync(join(cwd, 'node.mjs'), codeOf('node.mjs'))
  writeFileSync(join(cwd, 'main.mjs'), codeOf('main.mjs') + BLOCKING)
  const peers = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const same = { ...process.env, PEERS: peers.join(), SECRET: crypto.randomUUID() }
  const servers = peers.map((listen, i) => {
    const env = { ...same, DATA: `data-${i}`, LISTEN: listen }
    const child = forTest(startNode(['main.mjs'], { cwd, env }))
    let read = 0
    const next = () => child.line(read++)
    return { child, next, add: () => (child.process.stdin!.write('.'), next()) }
  })
  for (const { next } of servers) {
    expect(await next()).toMatch(/^[123]$/)
    expect(await next()).toBe('blocked')
  }
  const [a, b, c] = servers

  // Without `c`, every election and every commit needs `b`, whose main thread stays blocked.
  await c!.child.end()
  expect([await a!.add(), await a!.next(), await a!.add()]).toEqual(['4', 'blocked', '5'])

  expect([await b!.add(), await b!.next(), await b!.add()]).toEqual(['6', 'blocked', '7'])
  const { code, signal } = await a!.child.end('SIGTERM')
  expect([code, signal]).toEqual([0, null])
})
