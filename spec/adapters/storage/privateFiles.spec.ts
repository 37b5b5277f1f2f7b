import { chmodSync, lstatSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ClassicLevel } from 'classic-level'
import { raft } from 'rxraft'
import { folder } from 'rxraft/archive'
import { sqlite } from 'rxraft/machine/sqlite'
import { replica } from 'rxraft/replica'
import { file } from 'rxraft/storage/file'
import { level } from 'rxraft/storage/level'
import { lmdb } from 'rxraft/storage/lmdb'
import { describe, expect, it } from 'vitest'
import { newDirectory } from '../../extensions/replica/support.ts'

const counter = { initial: 0, apply: (sum: number, n: number) => [sum + n, sum] as const }
const notes = (directory: string) =>
  sqlite(join(directory, 'app.db'), {
    migrations: ['create table note (n integer)'],
    apply: (db, n: number) => db.run('insert into note values (?)', n).changes,
  })

interface Server {
  apply(n: number): Promise<unknown>
  stop(): Promise<unknown>
  readonly promises: { snapshot(): Promise<unknown> }
}

/** Calls `look` while the server runs, and after its stop. */
async function serve(node: Server, look: () => void): Promise<void> {
  await node.apply(1)
  await node.promises.snapshot()
  look()
  await node.stop()
  look()
}

function started(storage: ReturnType<typeof lmdb>): Server {
  const node = raft({ id: 'a', machine: counter, storage })
  node.connect()
  return node
}

const SERVERS: Record<string, (directory: string, look: () => void) => Promise<void>> = {
  'file()': (directory, look) => serve(started(file(directory, { segmentSize: 1 << 16 })), look),
  'lmdb()': (directory, look) => serve(started(lmdb(directory)), look),
  async 'level()'(directory, look) {
    const database = new ClassicLevel(directory)
    await serve(started(level(database)), look)
    await database.close()
  },
  'a replica on SQLite': async (directory, look) =>
    serve(await replica({ machine: notes(directory), directory }), look),
  'a replica with sameHost': async (directory, look) =>
    serve(await replica({ machine: counter, directory, sameHost: true }), look),
}

const pathsIn = (directory: string): string[] =>
  readdirSync(directory).map((name) => join(directory, name))

/** The files that a member of the group or any other user can open. */
function openIn(path: string): string[] {
  const found = lstatSync(path)
  if (found.isDirectory()) return found.mode & 0o011 ? pathsIn(path).flatMap(openIn) : []
  return found.isFile() && found.mode & 0o066 ? [path] : []
}

/** As releases up to 0.9 have left them. */
function openToAll(path: string): void {
  const isDirectory = lstatSync(path).isDirectory()
  chmodSync(path, isDirectory ? 0o755 : 0o644)
  if (isDirectory) pathsIn(path).forEach(openToAll)
}

describe.skipIf(process.platform === 'win32')('in a folder that all users can enter', () => {
  it.each(Object.keys(SERVERS))(
    'only its user can read the new and old files of %s',
    async (name) => {
      const directory = newDirectory()
      for (let start = 0; start < 2; start++) {
        openToAll(directory)
        await SERVERS[name]!(directory, () => expect(openIn(directory)).toEqual([]))
      }
    },
  )

  it('a start closes what was set aside, and leaves the files of others alone', async () => {
    const directory = newDirectory()
    await SERVERS['a replica on SQLite']!(directory, () => undefined)
    const others = ['20261230.log', 'app.db.txt', 'index.html'].map((it) => join(directory, it))
    const own = [
      'replaced-1.backup',
      '00000007.log.2.broken',
      'app.db.damaged-1',
      'app.db.damaged-1-wal',
    ]
    for (const name of ['kept', 'damaged-1', 'lost-cluster.2']) {
      mkdirSync(join(directory, name))
      own.push(join(name, '00000001.log'))
    }
    for (const path of [...others, ...own.map((it) => join(directory, it))]) writeFileSync(path, '')
    openToAll(directory)
    await SERVERS['a replica on SQLite']!(directory, () =>
      expect(openIn(directory).sort()).toEqual(others),
    )
  })

  it.each(['a', 'a/b', 'a/b/c'])('only its user can read the key %s of an archive', async (key) => {
    const directory = newDirectory()
    mkdirSync(join(directory, 'a', 'b'), { recursive: true })
    openToAll(directory)
    await folder(directory).put(`${key}.part`, Uint8Array.of(1))
    expect(openIn(directory)).toEqual([])
  })
})
