// A server that builds its database anew serves only what it has acknowledged, or what a serving voter has.
import { rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { ReplayDiffers } from 'rxraft'
import { sqlite, type Database } from 'rxraft/machine/sqlite'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { Code } from '../../deploys/edit.ts'
import { Servers } from '../../deploys/servers.ts'
import { temporaryPath } from './support.ts'

const HANDLERS = {
  old: (db: Database) => db.run('update t set n = n + 1').changes,
  edited: (db: Database) => db.run('update t set n = n + 1000').changes,
}

type Releases = Readonly<Record<string, keyof typeof HANDLERS>>

const all = (name: keyof typeof HANDLERS): Releases => ({ a: name, b: name, c: name })

describe.each([0, 20])('with a commitDelay of %d', (commitDelay) => {
  const release =
    (name: keyof typeof HANDLERS): Code =>
    (path: string) =>
      sqlite(path, {
        commitDelay,
        migrations: ['create table t (n); insert into t values (0)'],
        commands: { add: HANDLERS[name] },
        queries: { n: (db) => db.get<{ n: number }>('select n from t')!.n },
      }) as unknown as ReturnType<Code>

  /** The old code has acknowledged one command. */
  async function cluster() {
    const directory = dirname(temporaryPath())
    const servers = new Servers([...'abc'], directory)
    onTestFinished(() => servers.close())
    let running: readonly string[] = []
    /** Kills all servers, deletes the databases of `lost`, and returns the servers whose next start is refused. */
    async function restart(releases: Releases, lost = '') {
      await servers.time.pass(2_000)
      // An orderly stop would hand the leadership over, and so add entries after the last one of the test.
      for (const id of running) servers.crash(id)
      await servers.time.rest()
      for (const id of lost) rmSync(join(directory, `${id}.db`))
      running = Object.keys(releases)
      for (const id of running) servers.launch(id, release(releases[id]!))
      await servers.time.pass(5_000)
      return running.filter((id) => servers.at(id).error instanceof ReplayDiffers)
    }
    const read = (id: string) => servers.finish(servers.at(id).node.query({ type: 'n' }), 'a read')
    await restart(all('old'))
    await servers.finish(servers.at('a').node.propose({ type: 'add' }), 'a command')
    return { servers, directory, restart, read }
  }

  it.each<[string, string, Releases]>([
    ['all three', 'abc', all('edited')],
    ['two of three', 'bc', { ...all('edited'), a: 'old' }],
    ['one, while another is down', 'c', { a: 'old', c: 'edited' }],
    ['one of three', 'c', { ...all('old'), c: 'edited' }],
  ])('an edited handler stops on %s, and the old one goes on', async (_, lost, releases) => {
    const { servers, restart, read } = await cluster()
    const stopped = await restart(releases, lost)
    // The last of three may be left without a majority, and so without an end of its start.
    expect(stopped.length).toBeGreaterThanOrEqual(Math.min(2, lost.length))
    expect([...lost].filter((id) => servers.at(id).wasReady)).toEqual([])
    expect(await restart(all('old'))).toEqual([])
    for (const id of 'abc') expect(await read(id)).toBe(1)
  })

  it('an edited handler stops at the next start too, if a barrier has forced a commit', async () => {
    const { servers, restart } = await cluster()
    await servers.finish(servers.at('a').node.verify(), 'a comparison')
    for (const lost of ['abc', '']) {
      expect((await restart(all('edited'), lost)).length).toBeGreaterThanOrEqual(2)
      expect([...'abc'].filter((id) => servers.at(id).wasReady)).toEqual([])
    }
    expect(await restart(all('old'), 'abc')).toEqual([])
  })

  it('a server copies the database of voters that have the same edited handler', async () => {
    const { servers, directory, restart, read } = await cluster()
    await restart({ a: 'edited', b: 'edited' })
    rmSync(join(directory, 'c.db'))
    servers.launch('c', release('edited'))
    expect((await servers.started('c')).error).toBeUndefined()
    expect(await read('c')).toBe(1)
  })

  it('an option accepts the loss of all databases', async () => {
    const { servers, restart, read } = await cluster()
    const [id] = await restart(all('edited'), 'abc')
    servers.options = { acceptLossUpTo: (servers.at(id!).error as ReplayDiffers).index }
    expect(await restart(all('edited'))).toEqual([])
    expect(await read('c')).toBe(1000)
  })
})
