import { existsSync, rmSync } from 'node:fs'
import { replica } from 'rxraft/replica'
import { expect, it } from 'vitest'
import { startNode } from '../../../tools/rig/child.ts'
import { forTest } from '../../support/forTest.ts'
import { counter as machine, kept, newDirectory } from './support.ts'

const PROGRAM = `
  import { replica } from 'rxraft/replica'
  const machine = { initial: 0, apply: (count, by) => [count + by, count + by] }
  const node = await replica({ machine, directory: process.argv[1] })
  process.stdin.resume().on('end', () => node.leave())
  await node.ready()
  await node.apply(1)
  console.log(node.id)`

it('a replica says that it waits for the process that has its directory, and takes over', async () => {
  const directory = newDirectory()
  const old = forTest(startNode(['--input-type=module', '--eval', PROGRAM, directory]))
  const id = await old.line(0)
  const log = ({ message }: { readonly message: string }): void => {
    if (message.includes('is in use by another process')) old.process.stdin!.end()
  }
  const node = await kept(replica({ machine, directory, log }))
  await node.ready()
  expect([node.id, await node.apply(1)]).toEqual([id, 2])
})

it('a new single replica waits for itself, and for no cluster', async () => {
  const messages = new Set<string | undefined>()
  const node = await kept(
    replica({
      machine,
      directory: newDirectory(),
      beforeStart: ({ waiting$ }) => waiting$.subscribe((it) => messages.add(it?.message)),
    }),
  )
  await node.ready()
  expect(messages).toContain('this replica has not elected itself yet')
})

it('a directory without its id names both causes', async () => {
  const directory = newDirectory()
  const node = await kept(replica({ machine, directory }))
  await node.apply(1)
  await node.stop()
  for (const name of ['identity', 'replica.json']) rmSync(`${directory}/${name}`)
  await expect(replica({ machine, directory })).rejects.toThrow(/Version 0.1.*are lost/)
})

it('a wrong option for the network creates no directory', async () => {
  const directory = `${newDirectory()}/data`
  const options = { machine, directory, discover: '10.0.0.1:7001' }
  await expect(replica(options)).rejects.toMatchObject({ option: 'secret' })
  expect(existsSync(directory)).toBe(false)
})
