// Real pm2 and a real primary process of node:cluster, behind the same calls.
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { startNode } from '../../../tools/rig/child.ts'
import { Processes } from '../../../tools/rig/processes.ts'
import { blocksOf, commandsOf } from '../../docs/blocks.ts'
import { execute } from '../../e2e/npm.ts'

const PAGE = 'docs/guide/processes.md'

export const programOf = (name: string): string =>
  blocksOf(PAGE).find(({ marks }) => marks.includes(name))!.code

/** Runs `app.mjs` of a folder, and replaces processes that crash. */
export interface Supervisor {
  start(count: number): Promise<void>
  /** Starts each new process before it stops the old one. */
  reload(): Promise<void>
  scale(count: number): Promise<void>
  /** Stops all processes, and starts as many. */
  restart(): Promise<void>
  stop(): Promise<void>
  /** Kills the supervisor and all processes at once. */
  crash(): Promise<void>
  pids(): Promise<number[]>
  output(): string
}

export type CreateSupervisor = (folder: string, env: NodeJS.ProcessEnv) => Supervisor

interface Pm2 extends Supervisor {
  readonly call: (line: string) => Promise<string>
}

let installed: Promise<string> | undefined

/** Returns the path of the program. A call through npx would cost a second more each time. */
async function installPm2(): Promise<string> {
  const { stdout } = await execute('npx', ['--yes', '-p', 'pm2@6.0.14', '-c', 'command -v pm2'])
  return stdout.trim()
}

export const pm2 = (folder: string, given: NodeJS.ProcessEnv, flags = ''): Pm2 => {
  const home = join(folder, 'pm2')
  const offline = { PM2_DISABLE_VERSION_CHECK: 'true', PM2_DISCRETE_MODE: 'true' }
  const env = { ...given, ...offline, PM2_HOME: home }
  const call = async (line: string): Promise<string> => {
    const program = await (installed ??= installPm2())
    return (await execute(program, line.split(' '), { cwd: folder, env })).stdout
  }
  const commands = blocksOf(PAGE).flatMap(commandsOf)
  const asOnPage = async (verb: string, count = 0, more = ''): Promise<void> => {
    const line = commands.find((command) => command.startsWith(`pm2 ${verb} `))!
    await call(line.slice('pm2 '.length).replace(/\b\d\b/, String(count)) + more)
  }
  const log = join(folder, 'pm2.log')
  // `pm2 pid` starts a process, which is too slow to be asked in a loop.
  const pids = (): Promise<number[]> => {
    const paths = readdirSync(join(home, 'pids')).map((name) => join(home, 'pids', name))
    const texts = Promise.all(paths.map((path) => readFile(path, 'utf8').catch(() => '')))
    return texts.then((all) => all.map(Number).filter((pid) => pid > 0 && isRunning(pid)))
  }
  onTestFinished(async () => void (await call('kill')))
  return {
    call,
    start: (count) => asOnPage('start', count, ` --merge-logs --log ${log}${flags}`),
    reload: () => asOnPage('reload'),
    scale: (count) => asOnPage('scale', count),
    restart: () => asOnPage('restart'),
    stop: async () => void (await call('delete app')),
    async crash() {
      const daemon = Number(readFileSync(join(home, 'pm2.pid'), 'utf8'))
      killAll([...(await pids()), daemon])
    },
    pids,
    output: () => (existsSync(log) ? readFileSync(log, 'utf8') : ''),
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}

/** None of them lives to see the death of another. */
export function killAll(pids: readonly number[]): void {
  for (const signal of ['SIGSTOP', 'SIGKILL']) for (const pid of pids) process.kill(pid, signal)
}

/** Follows the program of the page, and replies to each call of the test. */
const CALLS = `
  import { once } from 'node:events'

  const workers = () => Object.values(cluster.workers)
  const end = (worker) => once(worker.disconnect(), 'exit')
  const calls = {
    async reload() {
      for (const old of workers()) await once(cluster.fork(), 'listening').then(() => end(old))
    },
    async scale(count) {
      while (workers().length < count) cluster.fork()
      await Promise.all(workers().slice(0, workers().length - count).map(end))
    },
    // The next process starts while the old one still has its place.
    restart: () => Promise.all(workers().map((old) => [end(old), cluster.fork()][0])).then(() => {}),
    pids: () => workers().map(({ process }) => process.pid),
  }
  process.on('message', async ([name, count]) => process.send({ result: await calls[name](count) }))`

export const nodeCluster: CreateSupervisor = (folder, env) => {
  const primaries = new Processes()
  const call = async <T = void>(name: string, count?: number): Promise<T> => {
    const primary = primaries.current.get('primary')!.process
    primary.send([name, count])
    const [{ result }] = (await once(primary, 'message')) as [{ result: T }]
    return result
  }
  const crash = () => primaries.killAll()
  onTestFinished(crash)
  return {
    async start(count) {
      const main = programOf('main.mjs').replace('count < 3', `count < ${count}`)
      writeFileSync(join(folder, 'main.mjs'), main + CALLS)
      const stdio = ['ignore', 'pipe', 'pipe', 'ipc'] as ['ignore', 'pipe', 'pipe', 'ipc']
      primaries.add('primary', startNode(['main.mjs'], { cwd: folder, env, stdio, detached: true }))
      await call('pids')
    },
    reload: () => call('reload'),
    scale: (count) => call('scale', count),
    restart: () => call('restart'),
    stop: () => call('scale', 0).then(crash),
    crash,
    pids: () => call<number[]>('pids'),
    output: () => primaries.all.map((primary) => primary.output()).join(''),
  }
}
