import { join } from 'node:path'
import { combine, raft } from 'rxraft'
import { coordination } from 'rxraft/coordination'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'
import type { ServerConfig } from './cluster.ts'

export const CLUSTER = 'jobs'

/** A member of a cluster for jobs, with files, TCP and default timeouts. */
export const nodeOf = ({ id, peers, directory, options }: ServerConfig) =>
  raft({
    id,
    members: Object.keys(peers),
    machine: combine(coordination),
    storage: file(join(directory, id)),
    transport: tcp({ id, cluster: CLUSTER, listen: peers[id]!, peers }),
    ...options,
  })
