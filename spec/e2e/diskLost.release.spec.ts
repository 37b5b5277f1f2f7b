import { cpSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { get, put } from './clients.ts'
import { rxraft, Servers, type Server, whenApplied } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'

const KEYS = Array.from({ length: 20 }, (_, i) => `key${i}`)

async function write(server: Server, value: string): Promise<number> {
  let last = 0
  for (const key of KEYS) last = (await put(server, key, value))!.index
  return last
}

/** Real processes with TCP and files. */
describe('a server with a lost or old disk', () => {
  let servers: Servers

  beforeEach(async () => {
    servers = await Servers.create(['d'])
  })
  afterEach(() => servers.close())

  const directoryOf = (id: string): string => join(servers.data, id)

  /**
   * Starts a cluster, then stops a follower that has all entries. `copy` is an older state of its
   * directory.
   */
  async function founded(): Promise<{ leader: Server; id: string; copy: string }> {
    servers.startAll()
    const leader = await servers.leader()
    const [id, other] = servers.ids.filter((item) => item !== leader.id) as [string, string]
    const first = await write(leader, 'first')
    await whenApplied(servers.running.get(id)!, first)
    await servers.stop(id, 'SIGKILL')
    const copy = `${directoryOf(id)}.old`
    // The lock is a socket and cannot be copied.
    const filter = (path: string): boolean => !path.endsWith('/lock')
    cpSync(directoryOf(id), copy, { recursive: true, filter })

    await whenApplied(servers.start(id), first)
    // With one server stopped, entries are committed only if this one acknowledges them.
    await servers.stop(other, 'SIGKILL')
    const last = await write(leader, 'second')
    await whenApplied(servers.start(other), last)
    await servers.stop(id, 'SIGKILL')
    return { leader, id, copy }
  }

  /** Expects the server to stop with the reason at each start, while the others continue. */
  async function expectRefusal(leader: Server, id: string): Promise<void> {
    for (let i = 0; i < 2; i++) {
      const output = await refused(id)
      expect(output).toContain(`rxraft: disk-lost: the disk of ${id} has lost data: ${id}`)
      expect(output).toContain(`Remove ${id} from the members, and add a server`)
      expect(await put(leader, 'meanwhile', `${i}`)).toBeDefined()
    }
  }

  /** Follows the remedy in the error. */
  async function expectRemedy(leader: Server, id: string): Promise<void> {
    const removed = await rxraft('members', 'remove', id, '--servers', leader.http)
    expect(removed).toMatchObject({ code: 0 })
    const d = servers.start('d', { contact: leader.http })
    await eventually(
      () => (d.output().includes('d has joined the cluster') ? true : undefined),
      'd to be in',
    )
    await whenApplied(d, (await put(leader, 'at', 'last'))!.index)
    for (const key of KEYS) expect(await get(d, key, '?consistency=stale')).toBe('second')
    const listed = await rxraft('members', 'list', '--json', '--servers', d.http)
    const { members } = JSON.parse(listed.output) as { members: { id: string; role: string }[] }
    const others = [...servers.ids, 'd'].filter((member) => member !== id)
    expect(members.map((member) => `${member.id}:${member.role}`)).toEqual(
      others.map((member) => `${member}:voter`),
    )
  }

  /** Starts a server that must stop, and resolves with its output. */
  async function refused(id: string, options?: Parameters<Servers['start']>[1]): Promise<string> {
    const server = servers.start(id, options)
    expect(await server.exited).toEqual({ code: 1, signal: null })
    servers.running.delete(id)
    return server.output()
  }

  test('a server with an empty or old directory stops, however it starts, and another one can replace it [F23] [F24]', async () => {
    const { leader, id, copy } = await founded()
    const empty = () => rmSync(directoryOf(id), { recursive: true, force: true })
    const args = ['--existing']

    empty()
    await expectRefusal(leader, id)
    empty()
    cpSync(copy, directoryOf(id), { recursive: true })
    await expectRefusal(leader, id)
    // Its votes are lost, so it cannot join again either.
    empty()
    expect(await refused(id, { contact: leader.http })).toContain('join under another id')

    await expectRemedy(leader, id)

    // `--existing` needs no other server to notice the loss.
    for (const other of servers.running.keys()) await servers.stop(other, 'SIGKILL')
    empty()
    const output = await refused(id, { args })
    expect(output).toContain(`${directoryOf(id)} is empty`)
    expect(output).toContain(`remove ${id} from the members, and join under another id`)
    for (const other of servers.ids) if (other !== id) servers.start(other, { args })
    const next = await servers.leader()
    for (const key of KEYS) expect(await get(next, key)).toBe('second')
  })
})
