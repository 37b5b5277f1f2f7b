import { firstValueFrom, share } from 'rxjs'
import { describe, expect, it, onTestFinished } from 'vitest'
import { connect } from '../../../adapters/client.ts'
import { serveClients } from '../../../adapters/client/server.ts'
import { file, recoverCluster } from '../../../adapters/storage/file.ts'
import { raft } from '../../../node/raft.ts'
import { SimulatedDatabase } from '../../../tools/simulator/durable/simulatedDatabase.ts'
import { directory } from './compactedLog.ts'
import { released } from './directories.ts'
import { ALLOW_ALL } from '../../support/allowAll.ts'

const append = (value: string) => ({ type: 'append', key: 'list', value }) as const

/** A server whose machine answers with promises. Each start uses the same machine. */
function server() {
  const path = directory()
  const machine = new SimulatedDatabase().machine((_call, effect) => Promise.resolve().then(effect))
  const start = (cluster: string) => {
    const storage = file(path, { cluster, segmentSize: 16 << 10, unsafeNoFsync: true })
    // On a busy machine, a start under wine can outlast the default timeouts.
    const timeouts = { proposeTimeout: 60_000, queryTimeout: 60_000 }
    const node = raft({ id: 'a', machine, storage, snapshotTailBytes: 0, ...timeouts })
    const running = node.connect()
    const stop = async (): Promise<void> => {
      running.unsubscribe()
      await released(path)
    }
    onTestFinished(stop)
    return { node, stop }
  }
  return { path, machine, start }
}

describe('a durable machine with its log in files', () => {
  it('keeps its database and its sessions in a recovered cluster', async () => {
    const { path, start } = server()
    const lost = start('shop')
    await lost.node.apply(append('x'))
    await firstValueFrom(lost.node.snapshot())
    await lost.stop()
    await recoverCluster(path, { cluster: 'shop-2', id: 'a' })
    const recovered = start('shop-2')
    await recovered.node.apply(append('y'))
    await firstValueFrom(recovered.node.snapshot())
    await recovered.stop()
    const { node } = start('shop-2')
    expect(await firstValueFrom(node.query('list'))).toBe('xy')
    expect(await firstValueFrom(node.status$)).toMatchObject({ sessions: 2 })
  })

  it('serves the commands, queries and commits of a client', async () => {
    const { machine, start } = server()
    const { node } = start('shop')
    const notices$ = serveClients(node, {
      allow: ALLOW_ALL,
      cluster: 'shop',
      listen: '127.0.0.1:0',
    }).pipe(share())
    const serving = notices$.subscribe()
    onTestFinished(() => serving.unsubscribe())
    const [address] = /127\.0\.0\.1:\d+/.exec((await firstValueFrom(notices$)).message)!
    const client = connect({ servers: [address], cluster: 'shop', machine })
    onTestFinished(() => client.close())
    expect((await firstValueFrom(client.propose(append('x')))).result.swapped).toBe(true)
    expect(await firstValueFrom(client.query('list'))).toBe('x')
    expect(await firstValueFrom(client.commits(1))).toMatchObject({ command: append('x') })
  })
})
