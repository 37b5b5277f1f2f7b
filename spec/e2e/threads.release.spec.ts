import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { describe, expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { blocksOf } from '../docs/blocks.ts'
import { folderWith, remove } from '../docs/run.ts'
import { startNode } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'

const codeOf = (name: string): string =>
  blocksOf('docs/guide/processes.md').find(({ marks }) => marks.includes(name))!.code

/** The main thread is blocked until a byte arrives, and then adds 1. It does so twice. */
const BLOCKING = `
const { readSync, writeSync } = await import('node:fs')
for (let i = 0; i < 2; i++) {
  writeSync(1, 'blocked\\n')
  readSync(0, Buffer.alloc(1))
  console.log(await node.apply(1))
}`

it("the guide's nodes in threads elect and commit while the main threads are blocked", async () => {
  const cwd = folderWith('')
  onTestFinished(() => remove(cwd))
  writeFileSync(join(cwd, 'node.mjs'), codeOf('node.mjs'))
  writeFileSync(join(cwd, 'application.mjs'), codeOf('application.mjs') + BLOCKING)
  const peers = (await freePorts(3)).map((port) => `127.0.0.1:${port}`)
  const same = {
    ...process.env,
    PEERS: peers.join(),
    BOOTSTRAP_UNTIL: '2999-01-01',
    SECRET: crypto.randomUUID(),
  }
  const servers = peers.map((listen, i) => {
    const env = { ...same, DATA: `data-${i}`, LISTEN: listen }
    const child = forTest(startNode(['application.mjs'], { cwd, env }))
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

function folderOf(files: Readonly<Record<string, string>>): string {
  const cwd = folderWith('')
  onTestFinished(() => remove(cwd))
  for (const [name, code] of Object.entries(files)) writeFileSync(join(cwd, name), code)
  return cwd
}

const run = (cwd: string, ...args: string[]) => forTest(startNode(args, { cwd }))

async function expectOutput(cwd: string, args: string[], lines: readonly string[]): Promise<void> {
  const child = run(cwd, ...args)
  const { code } = await child.endWithin(120_000)
  expect([code, ...child.lines()], child.stderr).toEqual([0, ...lines])
}

const COUNTER = '{ initial: 0, apply: (count, by) => [count + by, count + by] }'

const nodeWith = (options: string, after = ''): string => `
import { exposeReplica } from 'rxraft/thread'
const node = await exposeReplica({ directory: 'data', machine: ${COUNTER}, ${options} })
${after}`

const mainWith = (options: string, after: string, module = 'node.mjs'): string => `
import { startThread } from 'rxraft/thread'
const node = await startThread(new URL('${module}', import.meta.url), { ${options} })
await node.ready()
${after}`

const ONCE = 'console.log(await node.apply(2)); await node.leave()'

describe('a process ends by itself after it has used a thread', () => {
  const typed = {
    'by.ts': 'export const by: number = 2',
    'node.ts': `import { by } from './by.ts'\n${nodeWith('', 'const unused: number = by')}`,
    'main.ts': mainWith('', ONCE, 'node.ts'),
  }

  it.each([[['--import', 'tsx']], [['node_modules/tsx/dist/cli.mjs']]])('with %s', (flags) =>
    expectOutput(folderOf(typed), [...flags, 'main.ts'], ['2']),
  )

  it.runIf('typescript' in process.features)("with Node's own type stripping", () =>
    expectOutput(folderOf(typed), ['main.ts'], ['2']),
  )

  it('bundled and minified by esbuild, with jobs and the dashboard', async () => {
    const cwd = folderOf({
      'node.mjs': `import { combine } from 'rxraft'; import { coordination } from 'rxraft/coordination'
        ${nodeWith('').replace(COUNTER, `combine({ app: ${COUNTER}, ...coordination }, { main: 'app' })`)}`,
      'application.mjs': `import { ConfigError } from 'rxraft'; import { admin } from 'rxraft/admin'
        import { coordinate } from 'rxraft/coordination'
        ${mainWith(
          '',
          `const { port } = (await admin(node).listen(0, '127.0.0.1')).address()
          console.log((await fetch('http://127.0.0.1:' + port + '/healthz')).status)
          console.log(await coordinate(node).lock('a').promises.hold(async () => 'held'))
          console.log(await node.resize(0).catch((error) => error instanceof ConfigError)); ${ONCE}`,
        )}`,
    })
    const outdir = folderOf({})
    for (const name of ['node_modules', 'dist', 'package.json']) rmSync(join(outdir, name))
    const options = { bundle: true, minify: true, platform: 'node', format: 'esm' } as const
    const entryPoints = ['application.mjs', 'node.mjs']
    buildSync({
      ...options,
      entryPoints,
      absWorkingDir: cwd,
      // The package lies in this project, whose paths would lead to its sources.
      tsconfigRaw: {},
      logLevel: 'error',
      outdir,
      outExtension: { '.js': '.mjs' },
    })
    await expectOutput(outdir, ['application.mjs'], ['200', 'held', 'true', '2'])
  })

  it('with SQLite, whose errors keep their classes', () =>
    expectOutput(
      folderOf({
        'node.mjs': `import { sqlite } from 'rxraft/machine/sqlite'
          ${nodeWith('').replace(
            COUNTER,
            `sqlite('app.db', { migrations: ['create table t (n unique)'], query: (db) => db.all('select n from t'),
              apply: (db, n) => db.get('insert into t values (?) returning n', n).n })`,
          )}`,
        'application.mjs': `import { ConstraintViolated } from 'rxraft/machine/sqlite'
          ${mainWith(
            '',
            `await node.apply(1)
            console.log(await node.apply(1).catch(({ cause }) => cause instanceof ConstraintViolated))
            console.log(JSON.stringify(await node.read(0))); ${ONCE}`,
          )}`,
      }),
      ['application.mjs'],
      ['true', '[{"n":1}]', '2'],
    ))

  it('in Nest, whose handlers and hooks run in the application', () =>
    expectOutput(
      folderOf({
        'node.cjs': `const { combine } = require('rxraft'), { coordination } = require('rxraft/coordination')
          require('rxraft/thread').exposeReplica({ directory: require('node:worker_threads').workerData,
            machine: combine({ app: ${COUNTER}, ...coordination }, { main: 'app' }) })`,
        'application.mjs': `
          import { Module } from '@nestjs/common'
          import { NestFactory } from '@nestjs/core'
          import { Consumer, RAFT_COORDINATOR, RAFT_NODE, RaftModule, Worker } from 'rxraft/nest'
          import { combine } from 'rxraft'
          import { coordination } from 'rxraft/coordination'
          const machine = combine({ app: ${COUNTER}, ...coordination }, { main: 'app' })
          let onCommit
          class Service {
            async double({ value }) { return 2 * value }
            note({ command }) { onCommit(command) }
            async beforeApplicationShutdown() { console.log(await node.apply(1)) }
          }
          const decorate = (by, key) => by(Service.prototype, key, Object.getOwnPropertyDescriptor(Service.prototype, key))
          decorate(Worker('jobs'), 'double')
          decorate(Consumer('notes', { after: 0 }), 'note')
          class App {}
          Module({ imports: [RaftModule.forRoot({ thread: 'node.cjs', workerData: 'data', machine })], providers: [Service] })(App)
          const app = await NestFactory.createApplicationContext(App, { logger: false })
          const [node, jobs] = [app.get(RAFT_NODE), app.get(RAFT_COORDINATOR).queue('jobs')]
          console.log(await jobs.result(await jobs.add(21)))
          console.log(await new Promise((resolve) => ((onCommit = resolve), node.apply(5))))
          await app.close()`,
      }),
      ['application.mjs'],
      ['42', '5', '6'],
    ))
})

it('SIGTERM runs the tasks of the application, and a request under way gets its answer', async () => {
  const serving = `
    const { createServer } = await import('node:http')
    let onStop
    const stopping = new Promise((resolve) => (onStop = resolve))
    const server = createServer(async (_, response) => {
      console.log('request')
      await stopping
      response.end(String(await node.apply(3)))
    }).listen(0, '127.0.0.1', () => console.log(server.address().port))
    node.onStop(() => (onStop(), server.close()))`
  const cwd = folderOf({
    'node.mjs': nodeWith(''),
    'application.mjs': mainWith('handleSignals: true', serving),
  })
  const child = run(cwd, 'application.mjs')
  const response = fetch(`http://127.0.0.1:${await child.line(0)}`).then((it) => it.text())
  await child.line(1)
  expect(await child.end('SIGTERM')).toEqual({ code: 0, signal: null })
  expect([await response, child.stderr]).toEqual(['3', ''])
})

it('a blocked application fails its health check, and the log says so meanwhile', async () => {
  const hanging = `
    const { admin } = await import('rxraft/admin')
    const { readSync, writeSync } = await import('node:fs')
    const url = 'http://127.0.0.1:' + (await admin(node).listen(0, '127.0.0.1')).address().port + '/healthz'
    await fetch(url)
    writeSync(1, url + '\\n')
    readSync(0, Buffer.alloc(1))`
  const cwd = folderOf({
    'node.mjs': nodeWith(''),
    'application.mjs': mainWith('hangTimeout: 500', hanging),
  })
  const child = run(cwd, 'application.mjs')
  let status: number | undefined
  const answered = fetch(await child.line(0)).then((it) => (status = it.status))
  await child.until(() => child.stderr.includes('the node pauses until it runs again'), 'a warning')
  expect(status).toBeUndefined()
  child.process.stdin!.write('.')
  expect(await answered).toBe(200)
})

it('a failure of the node ends the process, unless the application handles it', async () => {
  const failing = `import { merge, Subject } from 'rxjs'; const failure$ = new Subject()
    ${nodeWith(
      'wrapTransport: (transport) => (outbound) => merge(transport(outbound), failure$), log: false',
      "node.tools.steps$.subscribe({ next: ({ applied }) => applied.some(({ results }) => results.length) && setTimeout(() => failure$.error(new Error('cut'))), error() {} })",
    )}`
  const files = (after: string) => ({
    'node.mjs': failing,
    'application.mjs': mainWith('', `${after}; await node.apply(1)`),
  })
  const child = run(folderOf(files('')), 'application.mjs')
  expect([(await child.exited).code, child.stderr.includes('Error: cut')]).toEqual([1, true])
  const handling = 'node.role$.subscribe({ error: ({ message }) => console.log(message) })'
  await expectOutput(folderOf(files(handling)), ['application.mjs'], ['cut'])
})

it('with `sameHost`, the workers of node:cluster form a cluster, and leave on a disconnect or a signal', async () => {
  const primary = `
    import cluster from 'node:cluster'
    import { once } from 'node:events'
    cluster.setupPrimary({ exec: 'application.mjs' })
    const workers = [cluster.fork(), cluster.fork()]
    console.log((await Promise.all(workers.map(async (it) => (await once(it, 'message'))[0]))).sort().join())
    for (const end of [(it) => it.disconnect(), (it) => it.process.kill('SIGTERM')]) {
      end(workers[0])
      console.log((await once(workers.shift(), 'exit')).join())
    }`
  const main = mainWith(
    '',
    "node.onStop(() => console.log('stops')); process.send(await node.apply(1))",
  )
  const cwd = folderOf({
    'primary.mjs': primary,
    'application.mjs': main,
    'node.mjs': nodeWith('sameHost: true'),
  })
  await expectOutput(cwd, ['primary.mjs'], ['1,2', 'stops', '0,', 'stops', '0,'])
})

it("a full heap of the thread refuses what grows, and the application's heap does not count", async () => {
  const cwd = folderOf({
    'node.mjs': `import { defineMachine } from 'rxraft'; import { Table } from 'rxraft/table'
      ${nodeWith('log: false').replace(
        COUNTER,
        `defineMachine({ initial: Table.empty(), queries: { size: (rows) => rows.size }, commands: {
          put: { grows: true, apply: (rows, { key, row }) => [rows.with(key, row), null] },
          clear: () => [Table.empty(), null] } })`,
      )}`,
    'application.mjs': `import { NoSpace } from 'rxraft'
      ${mainWith(
        'resourceLimits: { maxOldGenerationSizeMb: 96 }',
        `const row = 'x'.repeat(200_000)
        globalThis.own = new Array(15e6).fill(0.5)
        let [key, error] = [0]
        while (!error) await node.apply({ type: 'put', key: key++, row }).catch((it) => (error = it))
        console.log(error instanceof NoSpace, error.outcome, node.tools.memory().size)
        console.log((await node.read({ type: 'size' })) === key - 1 && key > 100)
        await node.apply({ type: 'clear' })
        while (await node.apply({ type: 'put', key, row }).catch(() => true)) await new Promise((it) => setTimeout(it, 100))
        await node.leave()`,
      )}`,
  })
  await expectOutput(cwd, ['application.mjs'], [`true none ${96 * 2 ** 20}`, 'true'])
})

it("the application's memory fills the container of its node, until it is garbage", async () => {
  const cwd = folderOf({
    'node.mjs': `process.constrainedMemory = () => 400 * 2 ** 20
      ${nodeWith('log: false')}`,
    'application.mjs': mainWith(
      '',
      `for (const isFull of [true, false]) {
        globalThis.own = isFull ? [new Array(25e6).fill(0.5), Buffer.alloc(2e8, 1)] : []
        while (node.tools.memory().isFull !== isFull) await new Promise((it) => setTimeout(it, 100))
        console.log(node.tools.memory().kind, isFull)
      }
      await node.leave()`,
    ),
  })
  await expectOutput(cwd, ['application.mjs'], ['container true', 'container false'])
})
