import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { replica } from 'rxraft/replica'
import { expect, it, onTestFinished, vi } from 'vitest'
import { newDirectory } from '../extensions/replica/support.ts'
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
