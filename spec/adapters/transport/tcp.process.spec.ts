import { once } from 'node:events'
import { connect } from 'node:net'
import { describe, expect, it } from 'vitest'
import { bundle } from '../../../tools/rig/bundle.ts'
import { temporaryDirectories } from '../storage/directories.ts'
import { Child, SHOW_ERRORS } from '../../../tools/rig/child.ts'
import { forTest } from '../../support/forTest.ts'
import { testServers } from './harness.ts'
import { heartbeat, roundsFrom, type TestPeer } from './testPeer.ts'
import { eventually } from '../../../tools/rig/eventually.ts'

const { addresses, run } = testServers()
const directory = temporaryDirectories()
const script = await bundle(new URL('peerProcess.ts', import.meta.url), directory())

/** Starts the server `b` in a process of its own. */
function startPeer(
  peers: Record<string, string>,
  then: 'stay' | 'leave' | 'join',
  before: readonly string[] = [],
): Child {
  const node = [process.execPath, script]
  const [command, ...args] = [...before, ...node, JSON.stringify(peers), then]
  return forTest(new Child(command, args, SHOW_ERRORS))
}

let round = 0

/** Sends a heartbeat until the other process answers that very one. */
async function echo(a: TestPeer): Promise<void> {
  const mine = ++round
  await eventually(() => {
    a.send('b', heartbeat(mine))
    return roundsFrom(a, 'b').includes(mine)
  }, `an answer to heartbeat ${mine}`)
}

describe('a server in another process', () => {
  it('a process ends by itself after its transport was unsubscribed', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers)
    const child = startPeer(peers, 'leave')
    const exited = once(child.process, 'exit')
    await echo(a)
    expect(await exited).toEqual([0, null])
  })

  it('a process ends by itself after its transport has discovered peers, too', async () => {
    const peers = await addresses('a', 'b', 'c')
    // Nobody listens at c, and no server knows a: it dials b at the address in a message.
    const a = run('a', { a: peers['a']! })
    const child = startPeer(peers, 'join')
    const exited = once(child.process, 'exit')
    a.sendAt('b', peers['b']!, heartbeat(1))
    await echo(a)
    expect(await exited).toEqual([0, null])
  })

  it('a peer that was killed is connected again when it is back [F6] [F7]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { idleTimeout: 60_000 })
    const child = startPeer(peers, 'stay')
    await echo(a)
    child.signal('SIGKILL')
    await a.noticed('peer-disconnected')
    startPeer(peers, 'stay')
    await echo(a)
  })

  it('a peer that is suspended is disconnected after the idle timeout, and connected again later [F3] [F8]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers, { idleTimeout: 300 })
    const child = startPeer(peers, 'stay')
    await echo(a)
    child.signal('SIGSTOP')
    await a.noticed('peer-disconnected', /silent for too long/)
    child.signal('SIGCONT')
    await echo(a)
  })

  it('a peer that runs out of file descriptors goes on, and recovers [F72]', async () => {
    const peers = await addresses('a', 'b')
    const a = run('a', peers)
    const child = startPeer(peers, 'stay', ['sh', '-c', 'ulimit -n 48 && exec "$@"', 'sh'])
    await echo(a)
    let closed = 0
    const port = Number(peers['b']!.split(':')[1])
    const crowd = Array.from({ length: 60 }, () =>
      connect(port, '127.0.0.1')
        .on('error', () => undefined)
        .on('close', () => closed++),
    )
    // The operating system closes connections that it cannot hand over, so the transport reports none of
    // them.
    await eventually(() => closed >= 30, 'the descriptors to be used up')
    expect(child.stdout).not.toContain('peer-refused')
    await echo(a)
    for (const socket of crowd) socket.destroy()
    await echo(a)
    expect(child.process.exitCode).toBeNull()
    expect(a.notices.map(({ code }) => code)).not.toContain('peer-disconnected')
  })
})
