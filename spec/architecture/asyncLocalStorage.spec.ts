// Before Node.js 24, the first use of an `AsyncLocalStorage` makes every `await` in the process slower, for good.
import { AsyncLocalStorage } from 'node:async_hooks'
import { readdirSync, readFileSync } from 'node:fs'
import { expect, it, onTestFinished, vi } from 'vitest'
import { createWorld, record } from '../extensions/coordination/world.ts'

it('no source of the product names an AsyncLocalStorage, except in comments', () => {
  const users = ['lib', 'operators', 'node', 'adapters', 'extensions', 'kv', 'cli']
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((it) => `${folder}/${it}`),
    )
    .filter((path) => path.endsWith('.ts'))
    .filter((path) => /(?<!`)AsyncLocalStorage/.test(readFileSync(path, 'utf8')))
  expect(users).toEqual([])
})

it('no handler runs in an AsyncLocalStorage', async () => {
  const uses = (['run', 'enterWith'] as const).map((it) =>
    vi.spyOn(AsyncLocalStorage.prototype, it),
  )
  onTestFinished(() => uses.forEach((it) => it.mockRestore()))
  const { a, servers, settle, flow } = createWorld({ isSlow: true })
  const node = servers.node('a')
  const called = new Set<string>()
  const handler = (name: string) => () => called.add(name).size
  record(node.follow().run(handler('follow')))
  record(a.queue('q').work(handler('job')))
  node.onStop(handler('stop'))
  await settle(a.queue('q').add(1))
  await settle(a.lock('l').promises.hold(handler('lock')))
  await settle(a.shared('s', 0).update(handler('shared')))
  await flow(100)
  await settle(node.stop())
  expect([...called].sort()).toEqual(['follow', 'job', 'lock', 'shared', 'stop'])
  for (const use of uses) expect(use).not.toHaveBeenCalled()
})
