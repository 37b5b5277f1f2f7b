import type { Batch } from '../../../../lib/protocol/batch.ts'
import type { State } from '../../../../lib/protocol/state.ts'
import type { Step } from '../../../../lib/protocol/turn.ts'
import type { NodeId } from '../../../../lib/protocol/types.ts'
import { Scripted } from './cluster.ts'
import { Disk, EMPTY, type Directory } from './disk.ts'
import { entriesOf } from './entries.ts'
import { configOf, Server, type Options } from './server.ts'

const LIMITS: Options = {
  checkQuorum: false,
  diskStall: Infinity,
  maxAppendBytes: 1_000,
  maxInflightMessages: 4,
  maxInflightBytes: 10_000,
  maxUncommittedBytes: 10_000,
}

/** A server that knows identities and has not started yet. `voters` is its option `members`. */
export const serverOn = (
  id: NodeId,
  voters: string,
  directory: Directory = EMPTY,
  preVote = false,
): Server =>
  new Server(configOf(id, voters, { ...LIMITS, preVote, identitySeed: '' }), Disk.of(directory))

/** Servers that can belong to several clusters. Each is down until its `start`. */
export class Clusters extends Scripted<IdentityChecker> {
  #proposals = 0

  constructor(servers: readonly Server[]) {
    super(servers, new IdentityChecker())
    for (const { id } of servers) this.crash(id)
  }

  /** Starts or restarts a server, possibly with another option `members`. */
  start(id: NodeId, voters?: string): void {
    const server = this.server(id)
    if (voters !== undefined)
      server.config = { ...server.config, members: configOf(id, voters).members }
    this.crash(id)
    this.restart(id)
  }

  override propose(id: NodeId): Step {
    return super.propose(id, `command ${++this.#proposals}`)
  }

  /** Delivers all messages, completes all saves and sends heartbeats, in rounds of 50 ms. */
  run(rounds = 40): void {
    for (let i = 0; i < rounds; i++) {
      this.pass(50)
      this.deliver()
      for (const server of this.servers) {
        if (!this.isUp(server.id)) continue
        while (server.disk.pending.length > 0) this.save(server.id)
        if (server.role === 'leader') this.heartbeat(server.id)
      }
    }
  }
}

/** Throws if a confirmed cluster changes a committed entry, or loses an acknowledged command. */
class IdentityChecker {
  /** Committed commands, which their leaders have acknowledged. */
  readonly #acknowledged: { readonly cluster: string; readonly text: string }[] = []
  readonly #committed = new Map<string, string>()

  /** Clusters that have acknowledged commands. */
  get clusters(): readonly string[] {
    return [...new Set(this.#acknowledged.map(({ cluster }) => cluster))]
  }

  observe({ id, state }: Server, before: State): void {
    const wasLeader = before.role.type === 'leader'
    const {
      cluster: { identity },
      commitIndex,
      log,
      role,
    } = state
    if (!identity.isConfirmed) return
    const cluster = identity.id!
    const texts = log.batches.slice(0, log.length).flatMap(textsOf)
    for (let index = 1; index <= commitIndex; index++) {
      const place = `${cluster} ${index}`
      const known = this.#committed.get(place) ?? texts[index - 1]!
      if (known !== texts[index - 1]) throw new Error(`${id} has another committed entry ${index}`)
      if (!this.#committed.has(place) && role.type === 'leader' && known.includes('command')) {
        this.#acknowledged.push({ cluster, text: known })
      }
      this.#committed.set(place, known)
    }
    if (role.type !== 'leader' || wasLeader) return
    const lost = this.#acknowledged.find(
      (acknowledged) => acknowledged.cluster === cluster && !texts.includes(acknowledged.text),
    )
    if (lost !== undefined) throw new Error(`${id} leads and lacks ${lost.text}`)
  }
}

const decoded = new WeakMap<Batch, string[]>()

function textsOf(batch: Batch): string[] {
  const texts = decoded.get(batch) ?? entriesOf([batch]).map(({ term, text }) => `${term} ${text}`)
  decoded.set(batch, texts)
  return texts
}
