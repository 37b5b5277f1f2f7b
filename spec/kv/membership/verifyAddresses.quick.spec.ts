import { afterEach, describe, expect, it } from 'vitest'
import { cluster } from '../cluster.ts'
import { alone, aNumber, containing, start, stopAll, type Running } from '../support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

afterEach(stopAll)

const post = (running: Running, body: object, path = '/members') =>
  running.ask(path, { method: 'POST', body: JSON.stringify(body) })

describe("a change of a member's address", () => {
  it('a member gets a new address only if it answers there, unless the change is forced', async () => {
    const servers = await cluster('abc')
    const leader = await servers.leader()
    const id = (await servers.follower()).node.id
    const [peer, http] = servers.places[id]!.split(' ') as [string, string]
    const of = (other: string) => servers.places[other]!.split(' ')[1]
    const other = [...'abc'].find((name) => name !== id)!
    const move = (server: string, address: string, query = '') =>
      post(leader, { addresses: { [server]: address } }, `/members${query}`)
    const refusal = (message: string) => ({
      status: 409,
      json: { error: 'wrong-place', message: containing(message) },
    })

    const nowhere = `${peer} http://127.0.0.1:1`
    const nobody = `no server answers at http://127.0.0.1:1, so ${id} stays at ${peer},${http}`
    expect(await move(id, nowhere)).toMatchObject(refusal(nobody))
    expect(await move(id, `${peer} ${of(other)}`)).toMatchObject(
      refusal(`${other} answers at ${of(other)}, and not ${id}`),
    )
    // A new server may start later, but no other server may answer at its address.
    expect(await move('d', `127.0.0.1:1 ${http}`)).toMatchObject(
      refusal(`${id} answers at ${http}`),
    )
    expect((await leader.ask('/members')).json['index']).toBe(0)

    expect((await move(id, `127.0.0.1:9 ${http}`)).status).toBe(200)
    expect((await move(id, nowhere, '?force=true')).status).toBe(200)
    expect((await leader.ask('/members')).json['members']).toContainEqual(
      expect.objectContaining({ id, peer, http: 'http://127.0.0.1:1' }),
    )
  })

  it('a new address is refused if the server there has another peer address or another cluster', async () => {
    const place = { peer: '127.0.0.1:7009', http: 'http://127.0.0.1:8009' }
    const leader = await start({ service: { cluster: 'shop' } })
    await eventually(async () => (await leader.put('x', 'x')).status === 200 || undefined)
    const moved = await start({ ...alone(), id: 'b', service: { cluster: 'shop', place } })
    const stranger = await start({ id: 'b', service: { cluster: 'another' } })
    const move = async (peer: string, { url }: Running) =>
      (await post(leader, { addresses: { b: `${peer} ${url}` } })).json
    expect(await move('127.0.0.1:7008', moved)).toMatchObject({
      message: containing('its address for peers is 127.0.0.1:7009, not 127.0.0.1:7008'),
    })
    expect(await move(place.peer, stranger)).toMatchObject({
      message: containing('b of cluster "another" answers'),
    })
    // This server belongs to another cluster with the same name.
    const namesake = await start({ id: 'b', service: { cluster: 'shop' } })
    await eventually(async () => (await namesake.put('x', 'x')).status === 200 || undefined)
    expect(await move(place.peer, namesake)).toMatchObject({ error: 'wrong-place' })
    expect(await move(place.peer, moved)).toMatchObject({ index: aNumber })
  })
})
