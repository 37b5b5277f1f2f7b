import { join } from 'node:path'
import { combine, raft, type RaftNode } from 'rxraft'
import { coordination, sqliteCoordination } from 'rxraft/coordination'
import { sqlite } from 'rxraft/machine/sqlite'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'
import type { ServerConfig } from './cluster.ts'

export const CLUSTER = 'jobs'

/** A member of a cluster for jobs, with files, TCP and default timeouts. */
export const nodeOf = ({ id, peers, directory, driver, options }: ServerConfig) => {
  const common = {
    id,
    members: Object.keys(peers),
    storage: file(join(directory, id)),
    transport: tcp({ id, cluster: CLUSTER, listen: peers[id]!, peers }),
    ...options,
  }
  const node = driver
    ? raft({
        ...common,
        machine: sqlite(join(directory, `${id}.db`), { ...sqliteCoordination, driver }),
      })
    : raft({ ...common, machine: combine(coordination) })
  return node as RaftNode<unknown, unknown, unknown, unknown>
}
