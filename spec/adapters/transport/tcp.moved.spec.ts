import { describe, expect, it } from 'vitest'
import { freePort } from '../../../tools/rig/ports.ts'
import { testServers } from './harness.ts'
import { meet, heartbeat, roundsFrom, type TestPeer } from './testPeer.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

const { addresses, run } = testServers()

const quick = { backoff: [5, 20] as const }

const nowhere = async (): Promise<string> => `127.0.0.1:${await freePort()}`

const hears = (station: TestPeer, from: string, round: number): Promise<unknown> =>
  eventually(() => roundsFrom(station, from).includes(round), `${station.id} to hear ${from}`)

const failures = ({ notices }: TestPeer): string[] =>
  notices
    .filter(({ code, peer }) => peer === 'b' && /unreachable|refused/.test(code))
    .map(({ message }) => message)

describe('a peer with two addresses', () => {
  it('a peer is found at the address in the options while the log has an old one, again and again', async () => {
    const at = await addresses('a', 'b')
    const old = await nowhere()
    const a = run('a', at, quick)
    for (let i = 1; i <= 3; i++) {
      const b = run('b', { b: at['b']! })
      await eventually(() => {
        a.sendAt('b', old, heartbeat(i))
        return roundsFrom(b, 'a').includes(i)
      }, 'b to be found')
      b.stop()
      await eventually(
        () => a.notices.filter(({ code }) => code === 'peer-disconnected').length >= i,
        'b to be gone',
      )
    }
  })

  it('a peer is found at the address in the log while the options have an old one', async () => {
    const at = await addresses('a', 'b')
    const a = run('a', { a: at['a']!, b: await nowhere() }, quick)
    const b = run('b', { b: at['b']! })
    a.sendAt('b', at['b']!, heartbeat(1))
    await hears(b, 'a', 1)
  })

  it('a peer is found at its old address after the log had a wrong one', async () => {
    const at = await addresses('a', 'b')
    const a = run('a', at, quick)
    for (let i = 0; i < 3; i++) a.sendAt('b', await nowhere(), heartbeat(0))
    const b = run('b', { b: at['b']! })
    await eventually(() => {
      a.send('b', heartbeat(1))
      return roundsFrom(b, 'a').includes(1)
    }, 'b to be found')
  })

  it('a peer is found though another server has its old address, which is reported once', async () => {
    const at = await addresses('a', 'b', 'c')
    const a = run('a', { a: at['a']!, b: at['c']! }, quick)
    const c = run('c', { c: at['c']! })
    await a.noticed('peer-refused', /to b: .*dialled as .*b.*, but it is .*c/)
    const gone = await nowhere()
    a.sendAt('b', gone, heartbeat(1))
    await a.noticed('peer-unreachable')
    const [before, told] = [c.notices.length, failures(a).length]
    await eventually(() => c.notices.length > before + 4, 'more attempts')
    expect(failures(a).slice(told)).toEqual([])
    await a.noticed('peer-refused', new RegExp(`to b at ${at['c']}: .*it is .*c`))
    const b = run('b', { b: at['b']! })
    a.sendAt('b', at['b']!, heartbeat(2))
    await hears(b, 'a', 2)
  })
})

it('servers that all moved find each other, and do so again after the connection is lost', async () => {
  const [before, now] = [await addresses('a', 'b'), await addresses('a', 'b')]
  for (const restarted of ['a', 'b', 'a']) {
    const [a, b] = [run('a', now, quick), run('b', now, quick)]
    a.sendAt('b', before['b']!, heartbeat(1))
    b.sendAt('a', before['a']!, heartbeat(1))
    await meet(a, b)
    const [gone, other] = restarted === 'a' ? [a, b] : [b, a]
    gone.stop()
    await other.noticed('peer-disconnected')
    const again = run(gone.id, now, quick)
    again.sendAt(other.id, before[other.id]!, heartbeat(1))
    await meet(again, other)
    again.stop()
    other.stop()
  }
})
