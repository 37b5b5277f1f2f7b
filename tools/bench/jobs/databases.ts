import { execFileSync, spawnSync } from 'node:child_process'
import { chownSync, existsSync, mkdirSync, readdirSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '../../rig/ports.ts'
import { Daemon } from '../../rig/daemon.ts'
import { waitFor } from '../../rig/eventually.ts'

/** Later versions of pg-boss need Node.js 22. */
export const LIBRARIES = ['bullmq@6.9.0', 'ioredis@5.11.1', 'pg-boss@10.4.2']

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

/** Prepares the directory of one server of PostgreSQL. Throws if there is none. */
function postgresIn(directory: string, name: string) {
  const folders = existsSync(DEBIAN)
    ? readdirSync(DEBIAN).map((name) => join(DEBIAN, name, 'bin'))
    : []
  const bin = ['', ...folders].findLast((folder) => versionOf(join(folder, 'postgres')))
  if (bin === undefined) throw new Error('PostgreSQL is not installed (Debian: postgresql)')
  const [program, data] = [join(bin, 'postgres'), join(directory, name)]
  mkdirSync(data, { mode: 0o700 })
  // PostgreSQL refuses to run as root.
  const isRoot = process.getuid?.() === 0
  if (isRoot) chownSync(data, NOBODY, NOBODY)
  const options = { cwd: data, ...(isRoot && { uid: NOBODY, gid: NOBODY }) }
  return {
    create: (tool: string, ...args: string[]) =>
      execFileSync(join(bin, tool), ['-D', data, '-U', 'bench', '--no-sync', ...args], {
        ...options,
        stdio: 'pipe',
      }),
    async start(settings: readonly string[] = []): Promise<Database> {
      const port = await freePort()
      const args = ['-D', data, '-h', '127.0.0.1', '-p', String(port), '-k', '', ...settings]
      const daemon = new Daemon(program, args, `${data}.log`, options)
      return ready(daemon, port, `PostgreSQL ${versionOf(program)!}`)
    },
  }
}

/** Starts a PostgreSQL with its defaults, which sync each commit. */
export async function startPostgres(
  directory: string,
  name = 'postgres',
  settings?: readonly string[],
): Promise<Database> {
  const server = postgresIn(directory, name)
  server.create('initdb', '-A', 'trust', '--no-locale')
  return server.start(settings)
}

/** Starts a PostgreSQL whose commits wait for the disk of a standby. Like rxraft, it survives the loss of a server. */
export async function startPostgresWithStandby(directory: string): Promise<Database> {
  const primary = await startPostgres(directory, 'primary', ['--synchronous_standby_names=*'])
  try {
    const server = postgresIn(directory, 'standby')
    server.create(
      'pg_basebackup',
      '-d',
      `postgres://${primary.address}`,
      '--write-recovery-conf',
      '--checkpoint=fast',
    )
    const standby = await server.start()
    return {
      address: primary.address,
      version: `${primary.version} with a synchronous standby`,
      stop: () => primary.stop().then(() => standby.stop()),
    }
  } catch (error) {
    await primary.stop()
    throw error
  }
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
