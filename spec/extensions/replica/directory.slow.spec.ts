import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { replica } from 'rxraft/replica'
import { expect, it, onTestFinished } from 'vitest'
import { counter as machine, kept, newDirectory } from './support.ts'

const PROGRAM = `
  import { replica } from 'rxraft/replica'
  const machine = { initial: 0, apply: (count, by) => [count + by, count + by] }
  const node = await replica({ machine, directory: process.argv[1] })
  process.stdin.resume().on('end', () => node.leave())
  await node.ready()
  await node.apply(1)
  process.stdout.write(node.id)`

it('a replica says that it waits for the process that has its directory, and takes over', async () => {
  const directory = newDirectory()
  const old = spawn(process.execPath, ['--input-type=module', '--eval', PROGRAM, directory])
  onTestFinished(() => void old.kill('SIGKILL'))
  const [id] = (await once(old.stdout, 'data')) as [Buffer]
  const log = ({ message }: { readonly message: string }): void => {
    if (message.includes('is in use by another process')) old.stdin.end()
  }
  const node = await kept(replica({ machine, directory, log }))
  await node.ready()
  expect([node.id, await node.apply(1)]).toEqual([String(id), 2])
})
