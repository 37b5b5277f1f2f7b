import { execFileSync, spawnSync } from 'node:child_process'
import { chownSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '../harness/ports.ts'
import { Daemon } from '../stores/daemon.ts'
import { waitFor } from '../stores/poll.ts'

/** Later versions of pg-boss need Node.js 22. */
export const LIBRARIES = ['bullmq@6.9.0', 'ioredis@5.11.1', 'pg-boss@10.4.2']

/** Installs the libraries beside the data of the benchmarks, so that the project need not depend on them. */
export function installLibraries(directory: string): void {
  const marker = join(directory, LIBRARIES.join('+'))
  if (existsSync(marker)) return
  mkdirSync(directory, { recursive: true })
  const flags = ['--prefix', directory, '--ignore-scripts', '--prefer-offline', '--no-audit']
  execFileSync('npm', ['install', ...flags, ...LIBRARIES], { stdio: 'pipe' })
  writeFileSync(marker, '')
}

export interface Database {
  readonly address: string
  readonly version: string
  stop(): Promise<unknown>
}

function versionOf(program: string): string | undefined {
  const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' })
  return status === 0 ? /\d+(\.\d+)+/.exec(stdout)?.[0] : undefined
}

/** Starts a Redis that syncs each write before it answers. Throws if there is none. */
export async function startRedis(directory: string): Promise<Database> {
  const version = versionOf('redis-server')
  if (version === undefined) throw new Error('Redis is not installed (Debian: redis-server)')
  const port = await freePort()
  const settings = {
    bind: '127.0.0.1',
    port,
    dir: directory,
    appendonly: 'yes',
    appendfsync: 'always',
    save: '',
  }
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, String(value)])
  return ready(
    new Daemon('redis-server', args, join(directory, 'redis.log')),
    port,
    `Redis ${version}`,
  )
}

/** Debian keeps the server's programs off the path. */
const DEBIAN = '/usr/lib/postgresql'
const NOBODY = 65_534

/** Starts a PostgreSQL with its defaults, which sync each commit. Throws if there is none. */
export async function startPostgres(directory: string): Promise<Database> {
  const folders = existsSync(DEBIAN)
    ? readdirSync(DEBIAN).map((name) => join(DEBIAN, name, 'bin'))
    : []
  const bin = ['', ...folders].findLast((folder) => versionOf(join(folder, 'postgres')))
  if (bin === undefined) throw new Error('PostgreSQL is not installed (Debian: postgresql)')
  const [program, data, port] = [
    join(bin, 'postgres'),
    join(directory, 'postgres'),
    await freePort(),
  ]
  mkdirSync(data)
  // PostgreSQL refuses to run as root.
  const isRoot = process.getuid?.() === 0
  if (isRoot) chownSync(data, NOBODY, NOBODY)
  const options = { cwd: data, ...(isRoot && { uid: NOBODY, gid: NOBODY }) }
  execFileSync(
    join(bin, 'initdb'),
    ['-D', data, '-U', 'bench', '-A', 'trust', '--no-locale', '--no-sync'],
    { ...options, stdio: 'pipe' },
  )
  const args = ['-D', data, '-h', '127.0.0.1', '-p', String(port), '-k', '']
  const daemon = new Daemon(program, args, join(directory, 'postgres.log'), options)
  return ready(daemon, port, `PostgreSQL ${versionOf(program)!}`)
}

async function ready(daemon: Daemon, port: number, version: string): Promise<Database> {
  const stop = () => daemon.end('SIGINT')
  try {
    await waitFor(
      version,
      async () => /ready to accept/i.exec(await readFile(daemon.log, 'utf8'))?.[0],
    )
  } catch (error) {
    await stop()
    throw error
  }
  return { address: `127.0.0.1:${port}`, version, stop }
}
