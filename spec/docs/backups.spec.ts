import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { defineMachine, raft } from 'rxraft'
import { archive, folder, type Stored } from 'rxraft/archive'
import { replica } from 'rxraft/replica'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished, vi } from 'vitest'
import { eventually } from '../../tools/rig/eventually.ts'
import { connected } from '../extensions/admin/support.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { duringTest } from '../support/duringTest.ts'
import { blocksOf } from './blocks.ts'

it("the manual's backup in a program keeps the last good file if it fails", async () => {
  const root = newDirectory()
  const backup = join(root, 'shop.backup')
  const { code } = blocksOf('docs/operate/backups.md').find((it) => it.code.includes('.backup()'))!
  function run(name: string): Promise<unknown> {
    const program = code.replaceAll(/'(shop\.backup.*?)'/g, (_, file: string) =>
      JSON.stringify(join(root, file)),
    )
    writeFileSync(join(root, name), program)
    return import(pathToFileURL(join(root, name)).href)
  }
  const machine = { initial: 0, apply: (n: number) => [n + 1, n] as const }
  const node = await replica({ machine, directory: join(root, 'data') })
  vi.stubGlobal('node', node)
  onTestFinished(() => void vi.unstubAllGlobals())

  await run('first.mjs')
  const good = readFileSync(backup)
  await node.leave()
  await expect(run('second.mjs')).rejects.toMatchObject({ code: 'stopped' })
  expect(good.length).toBeGreaterThan(0)
  expect(readFileSync(backup)).toEqual(good)
})

it("the manual's script gets deleted rows back, and keeps a later write", async () => {
  const machine = defineMachine({
    initial: [] as string[],
    commands: {
      add: (orders, { order }: { order: string }) => [[...orders, order], undefined],
      clear: () => [[], undefined],
    },
    queries: { orders: (orders) => orders },
  })
  const [root, client] = [newDirectory(), raft({ id: 'a', machine, log: false, storage: memory() })]
  const target = { ...folder(root), logEvery: 10 }
  connected(client as never)
  await client.apply({ type: 'add', order: 'first' })
  const stored: Stored[] = []
  duringTest(archive(client, target), (it) => stored.push(it))
  await eventually(() => stored.some(({ kind }) => kind === 'backup'), 'a backup')
  await client.apply({ type: 'add', order: 'second' })
  await client.apply({ type: 'clear' })
  const { index } = await client.promises.propose({ type: 'add', order: 'later' })
  await eventually(() => stored.some((it) => it.index >= index), 'a segment')
  for (const [name, value] of Object.entries({ machine, client, target }))
    vi.stubGlobal(name, value)
  onTestFinished(() => void vi.unstubAllGlobals())

  const { code } = blocksOf('docs/operate/backups.md').find((it) =>
    it.code.includes('openArchive'),
  )!
  symlinkSync(resolve('node_modules'), join(root, 'node_modules'), 'junction')
  writeFileSync(join(root, 'undo.mjs'), code)
  await import(pathToFileURL(join(root, 'undo.mjs')).href)
  expect(await client.read({ type: 'orders' })).toEqual(['later', 'first', 'second'])
})
