import { renameSync, rmSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { get, put } from './clients.ts'
import { rxraft, Servers, statusOf, whenReady, type Server, DEFAULT_TIMEOUT } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'

/** The errors that docs/operate/troubleshooting.md#a-server-refuses-to-start explains. */
describe('the identity of a cluster', () => {
  let servers: Servers

  beforeAll(async () => {
    servers = await Servers.shared(['d'])
  })
  beforeEach(() => servers.explainFailure())
  afterAll(() => servers.close())

  const says = (server: Server, words: string | RegExp) =>
    eventually(
      () => (server.output().search(words) >= 0 ? true : undefined),
      `${server.id} to say ${String(words)}`,
    )

  const kill = (...ids: string[]) => Promise.all(ids.map((id) => servers.stop(id, 'SIGKILL')))
  const directory = (name: string) => `${servers.data}/${name}`

  /** Starts a server that must stop, and resolves with its last log line. */
  async function refused(id: string, options: Parameters<Servers['start']>[1]): Promise<string> {
    const server = servers.start(id, options)
    expect(await server.exited).toEqual({ code: 1, signal: null })
    servers.running.delete(id)
    return server.output().trimEnd().split('\n').at(-1)!
  }

  const identityOf = async (server: Server) =>
    ((await statusOf(server)) as { identity?: string } | undefined)?.identity?.slice(0, 8)

  test('a cluster of one server becomes one of three only when the others join', async () => {
    const only = { founders: ['a'] }
    const first = servers.start('a', only)
    await says(first, /cluster [0-9a-f]{8}… was bootstrapped with a$/m)
    expect(await put(first, 'x', 'old')).toBeDefined()
    const identity = await identityOf(first)
    await kill('a')

    const others = [servers.start('b'), servers.start('c')]
    await Promise.all(others.map(whenReady))
    expect(await refused('a', {})).toContain(
      `a belongs to cluster ${identity}… of a alone, but --member also names b and c. ` +
        'Start a with --member for a only, and b and c on empty directories with --join',
    )
    // They stay down under a supervisor too.
    for (const { id, exited, data } of others) {
      expect(await exited).toEqual({ code: 1, signal: null })
      expect(await refused(id, {})).toContain(`second-cluster: ${id} has begun a second cluster`)
      rmSync(data, { recursive: true })
    }
    const contact = servers.start('a', only).http
    await servers.leader()
    for (const id of ['b', 'c'])
      await says(servers.start(id, { contact }), `${id} has joined the cluster`)
    for (const server of servers.running.values()) expect(await get(server, 'x')).toBe('old')
  })

  test('the members in the log count, whatever the options say', async () => {
    await kill('a')
    // The initial list of members stays valid, and so does the current one.
    const silent = servers.start('a', { founders: ['a'] })
    await eventually(async () => (await statusOf(silent))?.leader ?? undefined, 'a to follow')
    expect(silent.output()).not.toContain('has no effect')
    await kill('a')
    const loud = servers.start('a', { founders: ['a', 'b', 'd'] })
    await says(
      loud,
      '--member has no effect: it names a, b, d, but the members in the log are a, b, c. To add d, use rxraft members add',
    )

    const stranger = servers.start('d', { founders: ['a', 'b', 'c', 'd'] })
    await says(
      stranger,
      /d is not a member of cluster "rxraft" [0-9a-f]{8}… \(a, b, c\)\. Add it: rxraft members add d/,
    )
    const place = servers.memberOf('d').slice('d='.length)
    const added = await rxraft('members', 'add', 'd', place, '--servers', loud.http)
    expect(added).toMatchObject({ code: 0 })
    expect(await get(stranger, 'x')).toBe('old')
  })

  test('a server refuses the directory of another server', async () => {
    await kill('d')
    renameSync(directory('d'), directory('own'))
    await kill('c')
    renameSync(directory('c'), directory('d'))
    expect(await refused('d', { founders: ['a', 'b', 'c', 'd'] })).toContain(
      `wrong-server: ${directory('d')} is the directory of server c, and was opened for d: bring back d's own`,
    )
  })

  test('a server refuses a directory of an earlier cluster, and keeps its data', async () => {
    const earlier = await identityOf(servers.running.get('a')!)
    await kill('a', 'b')
    renameSync(directory('b'), directory('earlier'))
    for (const id of ['a', 'c']) rmSync(directory(id), { recursive: true, force: true })
    servers.startAll()
    const leader = await servers.leader()
    await says(leader, /was bootstrapped with a, b, c$/m)
    await eventually(() => identityOf(servers.running.get('b')!), 'b to have the identity')
    const present = await identityOf(leader)
    await kill('b')
    rmSync(directory('b'), { recursive: true })
    renameSync(directory('earlier'), directory('b'))

    // The others learn of its cluster only if it campaigns within the second before it stops.
    const last = await refused('b', { args: [DEFAULT_TIMEOUT] })
    expect(last).toContain(`${directory('b')} belongs to cluster ${earlier}…`)
    expect(last).toMatch(new RegExp(`[ac] leads cluster ${present}…, which has b as a member`))
    await says(
      servers.running.get('a')!,
      `b belongs to cluster ${earlier}…, and a to cluster ${present}…`,
    )
    expect(await put(await servers.leader(), 'x', 'new')).toBeDefined()

    // The servers with empty directories elect the one with data, and its cluster continues.
    await kill('a', 'c')
    for (const id of ['a', 'c']) rmSync(directory(id), { recursive: true, force: true })
    const survivor = servers.start('b')
    await eventually(() => statusOf(survivor), 'b to be up')
    // Two empty servers are a majority: if they campaigned first, they could begin another cluster.
    const args = ['--election-timeout=60000-90000']
    const next = servers.start('a', { args })
    servers.start('c', { args })
    await says(next, `a belongs to cluster ${earlier}…, which b leads`)
    expect(await get(next, 'x')).toBe('old')
  })
})
