import { initialConfiguration } from '../../lib/protocol/members.ts'
import { describe, expect, it } from 'vitest'
import { ConfigError } from '../../lib/protocol/errors.ts'
import { isQuorum, reachedByQuorum } from '../../lib/protocol/quorum.ts'
import { raft } from '../../node/raft.ts'
import { Server, configOf } from '../lib/protocol/harness/server.ts'
import { cluster } from '../../extensions/testing/cluster.ts'
import { memory } from 'rxraft/storage/memory'

const machine = { initial: 0, apply: (n: number) => [n, n] as const }

describe('a cluster without voters', () => {
  it('an empty list of voters is refused before the start, except for a server that joins [F38]', () => {
    expect(() => raft({ id: 'a', machine, members: [], storage: memory() })).toThrow(ConfigError)
    expect(() => raft({ id: 'a', machine, members: [], storage: memory() })).toThrow(
      /because this server joins a cluster/,
    )
    expect(() => cluster({ ids: [], machine })).toThrow(/^ids is \[\]/)
  })

  it('an empty set of voters is never a quorum [F38]', () => {
    const nobody = initialConfiguration([])
    expect(isQuorum(nobody, () => true)).toBe(false)
    expect(reachedByQuorum(nobody, () => 7)).toBe(-Infinity)
  })

  it('a server whose log has no voters elects nobody [F38]', () => {
    const server = new Server(configOf('a', ''))
    server.boot()
    server.now += 10_000
    expect(server.take({ type: 'electionTimeout' })).toMatchObject({ send: [], save: undefined })
    expect(server.role).toBe('follower')
  })
})
