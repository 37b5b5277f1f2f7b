import { cpSync, mkdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'
import { freePorts } from '../../tools/rig/ports.ts'
import { startNode } from '../../tools/rig/child.ts'
import { isReady, Processes } from '../../tools/rig/processes.ts'
import { forTest } from '../support/forTest.ts'

export const EXAMPLE = resolve('examples/shop')
export const TOKEN = 'the-token-of-this-shop'

const IN_WORKER = `
import { sqlite } from 'rxraft/machine/sqlite'
export const machine = (path) => sqlite(path, new URL('./thread.js', import.meta.url))`

/** Compiles the example into `folder`, as it was with its first `migrations`. It loads the built package. */
export async function release(folder: string, migrations: number): Promise<string> {
  await build({
    entryPoints: ['server.ts', 'machine.ts'].map((name) => join(EXAMPLE, name)),
    outdir: folder,
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    tsconfigRaw: {},
    plugins: [
      {
        name: 'machine apart',
        setup: ({ onResolve }) =>
          onResolve({ filter: /^\.\/machine\.ts$/ }, () => ({
            path: './machine.js',
            external: true,
          })),
      },
    ],
  })
  if (process.env.SQLITE_THREAD === 'worker') {
    renameSync(join(folder, 'machine.js'), join(folder, 'thread.js'))
    writeFileSync(join(folder, 'machine.js'), IN_WORKER)
  }
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  mkdirSync(join(folder, 'node_modules'))
  for (const name of ['rxraft', 'rxjs', 'drizzle-orm', 'fastify']) {
    const target = resolve(name === 'rxraft' ? '.' : `node_modules/${name}`)
    symlinkSync(target, join(folder, 'node_modules', name), 'junction')
  }
  cpSync(join(EXAMPLE, 'drizzle'), join(folder, 'drizzle'), { recursive: true })
  const path = join(folder, 'drizzle/meta/_journal.json')
  const journal = JSON.parse(readFileSync(path, 'utf8')) as { entries: unknown[] }
  writeFileSync(path, JSON.stringify({ ...journal, entries: journal.entries.slice(0, migrations) }))
  return folder
}

/** Three servers of the example, each with a directory in `folder`. */
export async function shopServers(folder: string) {
  const ports = await freePorts(6)
  const peers = ports.slice(3).map((port) => `127.0.0.1:${port}`)
  return peers.map((peer, i) => {
    const [url, directory] = [`http://127.0.0.1:${ports[i]}`, join(folder, 'abc'[i]!)]
    const env = {
      ...process.env,
      DATA: directory,
      OUTBOX: join(folder, 'outbox'),
      PORT: String(ports[i]),
      PEERS: peers.join(),
      LISTEN: peer,
      SECRET: 'a secret that only this spec uses',
      RXRAFT_TOKEN: TOKEN,
    }
    const processes = new Processes()
    const start = async (release: string): Promise<void> => {
      const child = startNode([join(release, 'server.js')], { env })
      processes.add(url, forTest(child))
      await child.until(() => isReady(`${url}/raft`), `${directory} to be ready`)
    }
    return {
      url,
      directory,
      start,
      kill: (signal?: NodeJS.Signals) => processes.end(url, signal),
      log: () => processes.all.map(({ stderr }) => stderr).join(''),
    }
  })
}
