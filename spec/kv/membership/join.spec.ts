import { mkdirSync } from 'node:fs'
import { firstValueFrom, lastValueFrom, map, toArray } from 'rxjs'
import { afterEach, describe, expect, it } from 'vitest'
import { parseMemberAddresses } from '../../../extensions/admin/addresses.ts'
import { findCluster } from '../../../kv/serve/membership/findCluster.ts'
import { join, type JoinOptions } from '../../../kv/serve/membership/join.ts'
import { writeMembershipMarker, wasMember } from '../../../kv/serve/membership/membershipMarker.ts'
import { Removed } from '../../../kv/serve/membership/removal.ts'
import { temporaryDirectories } from '../../adapters/storage/directories.ts'
import { cluster, type Cluster } from '../cluster.ts'
import { currentStatus } from '../../../extensions/admin/currentStatus.ts'
import { stopAll } from '../support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

afterEach(stopAll)

const temporary = temporaryDirectories()

/** Directory of a server that has never been a member. */
const UNMARKED = '/nowhere/at/all'

const joining = (
  servers: Cluster,
  id: string,
  contact: string,
  as: JoinOptions['as'] = 'voters',
): JoinOptions => ({
  id,
  cluster: 'rxraft',
  contacts: [contact],
  as,
  ...parseMemberAddresses(servers.places[id]!),
})

/** Joins, and resolves with the log lines. */
const joined = (cluster: Cluster, how: JoinOptions, directory = UNMARKED): Promise<string[]> =>
  lastValueFrom(
    join(cluster.server(how.id).node, how, directory).pipe(
      map(({ message }) => message),
      toArray(),
    ),
  )

const rolesIn = async (cluster: Cluster): Promise<string[]> => {
  const { members } = (await (await cluster.leader()).ask('/members')).json
  return (members as { id: string; role: string }[]).map(({ id, role }) => `${id}:${role}`)
}

describe('a server that joins', () => {
  it('a server joins through any member, and is in when it votes', async () => {
    const servers = await cluster('ab', 'c')
    const contact = (await servers.follower()).url
    expect(await joined(servers, joining(servers, 'c', contact))).toEqual([
      `asking ${contact} to add c`,
      'c has joined the cluster',
    ])
    expect(await rolesIn(servers)).toEqual(['a:voter', 'b:voter', 'c:voter'])
  })

  it('a server that votes already requests nothing', async () => {
    const servers = await cluster('ab', 'c')
    await servers.leader()
    const nobody = 'http://127.0.0.1:1'
    expect(await joined(servers, joining(servers, 'a', nobody))).toEqual([])
  })

  it('a server can join as a learner, and get a vote later', async () => {
    const servers = await cluster('a', 'b')
    const { url } = await servers.leader()
    await joined(servers, joining(servers, 'b', url, 'learners'))
    expect(await rolesIn(servers)).toEqual(['a:voter', 'b:learner'])
    const known = servers.server('b').node
    await eventually(
      async () => (await servers.server('b').ask('/status')).json['leader'] ?? undefined,
    )
    expect(await joined(servers, joining(servers, 'b', url, 'learners'))).toEqual([])
    await lastValueFrom(join(known, joining(servers, 'b', url), UNMARKED))
    expect(await rolesIn(servers)).toEqual(['a:voter', 'b:voter'])
  })

  it('a server can join as a witness, and requests nothing after a restart', async () => {
    const servers = await cluster('ab', 'c')
    const { url } = await servers.leader()
    await joined(servers, joining(servers, 'c', url, 'witnesses'))
    expect(await rolesIn(servers)).toEqual(['a:voter', 'b:voter', 'c:witness'])
    expect(await joined(servers, joining(servers, 'c', url, 'witnesses'))).toEqual([])
    const found$ = findCluster(joining(servers, 'c', url, 'witnesses'), '/nowhere/at/all')
    await expect(firstValueFrom(found$)).rejects.toThrow('join under another id')
  })

  it('a server that joins asks other members if its contact is gone', async () => {
    const servers = await cluster('ab', 'c')
    const { url } = await servers.follower()
    const how = joining(servers, 'c', 'http://127.0.0.1:1')
    const told$ = join(servers.server('c').node, how, UNMARKED, [url]).pipe(
      map(({ message }) => message),
      toArray(),
    )
    expect(await lastValueFrom(told$)).toContain('c has joined the cluster')
    expect(await rolesIn(servers)).toEqual(['a:voter', 'b:voter', 'c:voter'])
  })

  it('a server does not join a cluster with another name', async () => {
    const servers = await cluster('ab', 'c')
    const contact = (await servers.follower()).url
    const strange = { ...joining(servers, 'c', contact), cluster: 'shop' }
    const message = `${contact} belongs to cluster "rxraft", but '--cluster' is "shop"`
    await expect(joined(servers, strange)).rejects.toThrow(message)
    await expect(firstValueFrom(findCluster(strange, UNMARKED))).rejects.toThrow(message)
    expect(await rolesIn(servers)).toEqual(['a:voter', 'b:voter'])
  })

  it('a server that was stopped while joining goes on under its id, and a removed one does not [F35]', async () => {
    const servers = await cluster('ab', 'c')
    const leader = await servers.leader()
    const { node } = servers.server('c')
    const directory = temporary()
    mkdirSync(directory, { recursive: true })
    const marked = lastValueFrom(writeMembershipMarker(node, directory), {
      defaultValue: undefined,
    })
    expect(wasMember(directory)).toBe(false)
    const how = joining(servers, 'c', leader.url)
    await joined(servers, how, directory)
    await marked
    expect(wasMember(directory)).toBe(true)

    expect((await leader.ask('/members/c', { method: 'DELETE' })).status).toBe(200)
    await eventually(() => (currentStatus(node).members.voters.includes('c') ? undefined : true))
    await expect(joined(servers, how, directory)).rejects.toThrow(Removed)
    expect(await rolesIn(servers)).toEqual(['a:voter', 'b:voter'])
    // The server has a part of the log, but was stopped before it became a member.
    expect(currentStatus(node).lastIndex).toBeGreaterThan(0)
    expect(await joined(servers, how)).toContain('c has joined the cluster')
    expect(await rolesIn(servers)).toEqual(['a:voter', 'b:voter', 'c:voter'])
  })

  it('a server that joins tries again if another change is in progress', async () => {
    const servers = await cluster('a', 'bc')
    const { url } = await servers.leader()
    await Promise.all(['b', 'c'].map((id) => joined(servers, joining(servers, id, url))))
    expect(await rolesIn(servers)).toEqual(['a:voter', 'b:voter', 'c:voter'])
  })
})

describe('a server with an empty disk', () => {
  const directory = '/nowhere/at/all'

  it('a server with an empty disk discovers the members', async () => {
    const servers = await cluster('a', 'b')
    const { url } = await servers.leader()
    const found = await firstValueFrom(findCluster(joining(servers, 'b', url), directory))
    expect(found).toEqual({
      members: [{ id: 'a', role: 'voter', ...parseMemberAddresses(servers.places['a']!) }],
      hasReplicas: false,
    })
  })

  it('a server with an empty disk is refused under the id of a voter, and accepted under that of a learner [F23]', async () => {
    const servers = await cluster('a', 'b')
    const { url } = await servers.leader()
    const found$ = findCluster(joining(servers, 'a', url), directory)
    await expect(firstValueFrom(found$)).rejects.toThrow('join under another id')
    await joined(servers, joining(servers, 'b', url, 'learners'))
    expect(await firstValueFrom(findCluster(joining(servers, 'b', url), directory))).toHaveProperty(
      'members.length',
      2,
    )
  })
})
