import { distinctUntilChanged, map } from 'rxjs'
import { ConfigError, raft, RAFT_OPTION_NAMES } from 'rxraft'
import type { ReplicaNode, ReplicaOptions } from 'rxraft/replica'

/** Starts a cluster of one without disk or port, which has the calls of a replica. Resolves when it is ready. */
export async function inMemory<S, C, R, Q, A>(
  options: ReplicaOptions<S, C, R, Q, A>,
): Promise<ReplicaNode<C, R, Q, A, S>> {
  const names = RAFT_OPTION_NAMES.split(/\s+/)
  const passed = Object.entries(options).filter(([name]) => names.includes(name))
  const node = raft({ ...Object.fromEntries(passed), id: 'test', machine: options.machine })
  const status$ = node.status$.pipe(map((status) => ({ ...status, waiting: undefined })))
  const replica: ReplicaNode<C, R, Q, A, S> = {
    ...node,
    status$,
    waiting$: status$.pipe(
      map(({ waiting }) => waiting),
      distinctUntilChanged(),
    ),
    isReady$: status$.pipe(
      map(({ isReady }) => isReady === true),
      distinctUntilChanged(),
    ),
    resize: (voters) =>
      Promise.reject(new ConfigError('voters', voters, 'left as it is in RaftModule.forTest')),
    leave: ({ timeout = 20_000 } = {}) => node.stop({ timeout }),
  }
  options.beforeStart?.(replica)
  node.connect()
  await node.ready()
  return replica
}
