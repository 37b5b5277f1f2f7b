// Runs the programs of the guide to coordination that need several processes or files, as their reader does.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { transformSync } from 'esbuild'
import { expect, it, onTestFinished } from 'vitest'
import { startNode, type Child } from '../../tools/rig/child.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { forTest } from '../support/forTest.ts'
import { blocksOf, expectedLines, missingLines } from './blocks.ts'
import { folderWith, remove } from './run.ts'

const SLOW = { timeout: 120_000 }

/** The reader gives a process some seconds to join. The test waits for this line instead. */
const SHOW_VOTERS = `
node.members$.subscribe(({ voters, outgoing }) => console.log('voters', voters.length, outgoing.length))`

const seesThreeVoters = (child: Child): boolean =>
  child.lines().findLast((line) => line.startsWith('voters')) === 'voters 3 0'

/** Returns a function that starts a program in a new folder with these files. */
function starterOf(files: readonly (readonly [name: string, code: string])[]) {
  const folder = folderWith('')
  onTestFinished(() => remove(folder))
  for (const [name, code] of files) writeFileSync(join(folder, name), code)
  return (name: string): Child => forTest(startNode([name], { cwd: folder }))
}

/** The blocks of a page that the reader saves as files. */
const filesOf = (page: string) =>
  blocksOf(`docs/guide/${page}`)
    .filter(({ marks }) => marks[0]?.endsWith('.mjs'))
    .map(({ marks, code }) => [marks[0]!, code] as const)

/** The first block of a page, compiled with the decorators that NestJS needs. */
const nestProgramOf = (page: string): string =>
  transformSync(blocksOf(`docs/guide/${page}`)[0]!.code, {
    loader: 'ts',
    target: 'node20',
    tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
  }).code

it('one process of the leader election indexes, also after Ctrl-C and a kill', SLOW, async () => {
  const start = starterOf(filesOf('locks.md').map(([name, code]) => [name, code + SHOW_VOTERS]))
  const all = [1, 2, 3].map(() => start('indexer.mjs'))
  const running = () => all.filter(({ isRunning }) => isRunning)
  const indexing = () => running().filter(({ stdout }) => stdout.includes('is indexing'))
  async function agreedLeader(): Promise<Child> {
    const leader = await eventually(() => indexing()[0], 'a leader')
    const line = `the leader is process ${leader.process.pid}`
    for (const child of running()) await child.until(() => child.lines().includes(line), line)
    expect(indexing()).toHaveLength(1)
    return leader
  }

  const joined = () => eventually(() => running().every(seesThreeVoters), 'three voters')

  await joined()
  const first = await agreedLeader()
  await first.end('SIGINT')
  expect(first.stdout).toContain('has stopped indexing')

  all.push(start('indexer.mjs'))
  await joined()
  await (await agreedLeader()).end('SIGKILL')
  await agreedLeader()
})

it('the worker process finishes its job after SIGTERM, and exits', SLOW, async () => {
  const [port] = await freePorts(1)
  const start = starterOf(
    filesOf('workers.md').map(([name, code]) => [name, code.replace(':9001', `:${port}`)]),
  )
  const [server, worker] = [start('server.mjs'), start('worker.mjs')]
  await worker.line(0)
  expect((await worker.end('SIGTERM')).code, worker.output()).toBe(0)
  expect(worker.stdout).toMatch(/job 1 starts[^]*job 1 is done[^]*worker stopped/)
  await server.end('SIGTERM')
  expect(server.stderr).not.toContain('Error')
})

it('the program with a handler in a thread prints what it says, and ends', SLOW, async () => {
  const files = filesOf('workers.md')
  const child = starterOf(files)('main.mjs')
  expect((await child.exited).code, child.output()).toBe(0)
  expect(missingLines(expectedLines(new Map(files).get('main.mjs')!), child.stdout)).toEqual([])
})

it('the two processes of the way from @nestjs/schedule print each report once', SLOW, async () => {
  const start = starterOf([['main.mjs', nestProgramOf('migration.md')]])
  const both = [start('main.mjs'), start('main.mjs')]
  for (const child of both) await child.until(() => child.stdout.includes('AppModule'), 'the start')
  const reports = () => both.flatMap(({ stdout }) => stdout.match(/report for .*\n/g) ?? [])
  const before = reports().length
  await eventually(() => reports().length >= before + 3, 'three reports')
  expect(new Set(reports()).size).toBe(reports().length)
})

it('the NestJS application runs the job of a request', SLOW, async () => {
  const [port] = await freePorts(1)
  const code = nestProgramOf('nest.md').replace(/listen\(\w+/, `listen(${port}`)
  const child = starterOf([['main.mjs', code]])('main.mjs')
  const signUp = () =>
    fetch(`http://127.0.0.1:${port}/signups/ann`, { method: 'POST' }).catch(() => undefined)
  expect((await child.until(signUp, 'a response')).status).toBe(201)
  await child.until(() => child.stdout.includes('welcome, ann'), 'the job')
})
