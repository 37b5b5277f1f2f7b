import { checkNames } from '../options/names.ts'
import type { RaftNode } from '../types/node.ts'
import type { ConsumeOptions, FollowOptions } from '../types/streams.ts'

/** Makes each method of a node check the names of its options. */
export function withCheckedNames<C, R, Q, A, S>(
  node: RaftNode<C, R, Q, A, S>,
  isStrict: boolean | undefined,
): RaftNode<C, R, Q, A, S> {
  function checked<T extends object | undefined>(call: Call, options: T): T {
    if (options !== undefined) checkNames(call, options, isStrict)
    return options
  }
  const follow = (options?: FollowOptions) => node.follow(checked('node.follow', options))
  const consume = (name: string, handle: () => unknown, options?: ConsumeOptions) =>
    node.consume(name, handle, checked('node.consume', options))
  return {
    ...node,
    apply: (command, options) => node.apply(command, checked('node.apply', options)),
    ready: (options) => node.ready(checked('node.ready', options)),
    propose: (command, options) => node.propose(command, checked('node.propose', options)),
    query: (query, options) => node.query(query, checked('node.query', options)),
    readIndex: (options) => node.readIndex(checked('node.query', options)),
    submit: (command, observer, options) =>
      node.submit(command, observer, checked('node.submit', options)),
    follow: follow as typeof node.follow,
    consume: consume as typeof node.consume,
    change: (plan) => node.change(checked('node.change', plan)),
    upgrade: (version, options) => node.upgrade(version, checked('node.upgrade', options)),
    backup: (options) => node.backup(checked('node.backup', options)),
    verify: (options) => node.verify(checked('node.verify', options)),
    repair: (options) => node.repair(checked('node.repair', options)),
    stop: (options) => node.stop(checked('node.stop', options)),
  }
}

type Call = Parameters<typeof checkNames>[0]
