import { identity, pipe } from 'rxjs'
import { describe, it } from 'vitest'
import { randomBytes } from 'node:crypto'
import { tcp, type TcpOptions } from '../../../adapters/transport/tcp.ts'
import {
  transportLaws,
  type Join,
} from '../../../extensions/testing/laws/transport/transportLaws.ts'
import { authority } from './certificates.ts'
import { freeAddresses } from './testPeer.ts'

async function cluster(more: (id: string) => Partial<TcpOptions> = () => ({})): Promise<Join> {
  const peers = await freeAddresses(['a', 'b', 'c'])
  return (id) =>
    pipe(identity, tcp({ id, cluster: 'laws', listen: peers[id]!, peers, ...more(id) }))
}

describe('tcp fulfils the contract of a transport', () => {
  transportLaws(it, () => cluster())
})

const secret = randomBytes(32)
describe('tcp with a shared secret fulfils the contract of a transport', () => {
  transportLaws(it, () => cluster(() => ({ secret })))
})

const { issue } = authority()
describe('tcp with certificates fulfils the contract of a transport', () => {
  transportLaws(it, () => cluster((id) => ({ tls: issue([`raft://laws/${id}`]) })))
})
