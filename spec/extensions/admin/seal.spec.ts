import type { AnyNode } from 'rxraft/admin'
import { network } from 'rxraft/transport/memory'
import { expect, it } from 'vitest'
import { LATEST_LEVEL } from '../../../lib/protocol/additions/levels/levels.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { containing } from '../../kv/support.ts'
import { cli, connected, headers, served, token, urlOf } from './support.ts'
import * as NEW from '../../../tools/rig/library.ts'
import { libraryOf } from '../../../tools/rig/released.ts'
import { frozenCluster } from '../../support/oldClusters.ts'

const OLD = await libraryOf()

const oldUrlOf = async (node: AnyNode) =>
  `${await served(OLD.admin(node, { token, prefix: '/raft' }))}/raft`

/** Returns a function that starts a server, after a stop if it runs. `a` leads, and `c` is a witness. */
async function servers() {
  const [members, net] = [[...'abc'], network()]
  const nodes = new Map<string, AnyNode>()
  const options = { members, witnesses: ['c'], priorities: { a: 9 } }
  const { storages } = await frozenCluster('0.6', 'witness', (old) => ({
    ...options,
    machine: old.combine(old.coordination),
  }))
  return async (id: string, release: typeof NEW) => {
    await nodes.get(id)?.stop()
    const machine = release.combine(release.coordination) as never
    const adapters = { storage: storages.get(id)!, transport: net.join(id) }
    const held = release === NEW && { holdLevel: true }
    const node = release.raft({ id, machine, ...adapters, ...options, ...held, log: false })
    nodes.set(id, connected(node as AnyNode))
    if (id !== 'c') release.serveCoordination(node)
    return node as AnyNode
  }
}

const textAt = async (url: string) => (await fetch(url, { headers })).text()
const post = (url: string, body: object, sent: object = headers) =>
  fetch(`${url}/seal`, { method: 'POST', headers: { ...sent }, body: JSON.stringify(body) })

it('rxraft status shows the seal that a cluster of 0.6 lacks, and rxraft seal brings it', async () => {
  const start = await servers()
  const [a] = await Promise.all([...'abc'].map((id) => start(id, OLD)))
  await OLD.coordinate(a!).queue('q').setSchedule('s', '0 0 * * *', 1)
  const witness = await urlOf(await start('c', NEW))
  const follower = await urlOf(await start('b', NEW))
  const says = (url: string, line: string, text: string) =>
    eventually(async () => (await cli(url, line)).text.includes(text), text)

  const oldUrl = await oldUrlOf(a!)
  await says(oldUrl, 'status', 'rxraft seal --to 6')
  expect(await cli(follower, 'seal')).toEqual({
    code: 1,
    text: containing('a runs a release whose highest level is 7. Start a with the new release'),
  })
  const blocked = await post(follower, {})
  expect([blocked.status, await blocked.json()]).toMatchObject([
    409,
    { error: 'seal-blocked', lacking: ['a'] },
  ])

  await urlOf(await start('a', NEW))
  await says(follower, 'status', 'Once you will not roll back, run: rxraft seal --to 6')
  expect((await cli(follower, 'status')).text).toMatch(/has level 5\.[^]*loses no firing/)
  expect(JSON.parse(await textAt(`${follower}/status`))).toMatchObject({
    level: 5,
    seal: { level: 6, waitsFor: [] },
  })
  await eventually(async () =>
    /^rxraft_level 5$[^]*correction="delayed-firings",level="6"} 1$[^]*^rxraft_seal_blocking_servers 0$/m.test(
      await textAt(`${follower}/metrics`),
    ),
  )

  expect((await post(follower, {}, { 'content-type': 'application/json' })).status).toBe(401)
  for (const body of [{ level: 0 }, { level: '6' }, { level: LATEST_LEVEL + 1 }, { to: 6 }])
    expect((await post(follower, body)).status, JSON.stringify(body)).toBe(400)
  expect(await cli(witness, 'seal --to 6')).toEqual({
    code: 0,
    text: expect.stringMatching(
      /^sealed .* level 6, from level 5\nrxraft 0.6 and earlier can never .*\ncorrected: .*firing/,
    ) as string,
  })
  expect(await cli(follower, 'seal --to 6')).toEqual({ code: 0, text: containing('6 already') })
  const { text } = await cli(follower, 'status')
  expect(text).toContain('has level 6.')
  expect(text).not.toContain('seal')
  expect(JSON.parse((await cli(follower, 'seal --json')).text)).toMatchObject({
    level: LATEST_LEVEL,
    before: 6,
  })
})
