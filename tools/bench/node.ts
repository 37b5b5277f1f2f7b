import { join } from 'node:path'
import { filter, firstValueFrom } from 'rxjs'
import { bytes, raft, type Machine, type RaftNode, type RaftOptions } from 'rxraft'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'
import { fail } from './harness/load.ts'
import type { WorkerConfig } from './harness/worker.ts'

type Tuning<S, R> = Partial<
  Pick<
    RaftOptions<S, Uint8Array, R>,
    'electionTimeout' | 'snapshotEntries' | 'snapshotBytes' | 'snapshotTailBytes'
  >
>

/** Options as a user would choose them: files with fsync, and TCP on loopback. */
export function serverOptionsOf({ id, members, joins, directory }: WorkerConfig) {
  const peers = Object.fromEntries(members.map((member) => [member.id, `127.0.0.1:${member.port}`]))
  return {
    id,
    members: joins ? [] : members.map((member) => member.id),
    // A short stall of this machine must not cause an election.
    electionTimeout: [1_000, 2_000] as const,
    storage: file(join(directory, id)),
    transport: tcp({ id, cluster: 'bench', listen: peers[id]!, peers }),
  }
}

/** These options, for a machine whose commands are bytes. */
export const optionsOf = <S, R>(
  config: WorkerConfig,
  machine: Machine<S, Uint8Array, R>,
  tuning: Tuning<S, R> = {},
): RaftOptions<S, Uint8Array, R> => ({
  ...serverOptionsOf(config),
  machine,
  codec: bytes,
  ...tuning,
})

/** Starts a server with these options. */
export function run<S, R>(
  config: WorkerConfig,
  machine: Machine<S, Uint8Array, R>,
  tuning: Tuning<S, R> = {},
): RaftNode<Uint8Array, R> {
  const node = raft(optionsOf(config, machine, tuning))
  node.status$.subscribe({ error: fail })
  node.connect()
  return node
}

/** Waits for a leader, and says whether it is this node. */
export async function leads({
  id,
  leader$,
}: Pick<RaftNode<unknown, unknown>, 'id' | 'leader$'>): Promise<boolean> {
  const leader = await firstValueFrom(leader$.pipe(filter((it) => it !== undefined)))
  return leader.id === id
}
