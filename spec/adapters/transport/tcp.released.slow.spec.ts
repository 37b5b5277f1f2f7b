import { randomBytes } from 'node:crypto'
import { it, onTestFinished } from 'vitest'
import { tcp } from '../../../adapters/transport/tcp.ts'
import { libraryOf } from '../../../tools/rig/released.ts'
import { authority } from './certificates.ts'
import { freeAddresses, meet, start } from './testPeer.ts'

const secret = randomBytes(32)
const { issue } = authority()

it('servers of 0.9 and new ones talk with a secret and with certificates, whichever dials', async () => {
  const old = await libraryOf()
  for (const trust of [
    () => ({ secret }),
    (id: string) => ({ tls: issue([`raft://spec/${id}`]) }),
  ]) {
    for (const [dialling, dialled] of [
      [old.tcp, tcp],
      [tcp, old.tcp],
    ]) {
      const { a = '', b = '' } = await freeAddresses(['a', 'b'])
      const servers = [
        start('a', dialling!({ id: 'a', cluster: 'spec', listen: a, peers: { b }, ...trust('a') })),
        start('b', dialled!({ id: 'b', cluster: 'spec', listen: b, peers: {}, ...trust('b') })),
      ] as const
      onTestFinished(() => servers.forEach((server) => server.stop()))
      await meet(...servers)
    }
  }
})
