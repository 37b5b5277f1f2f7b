// The entry of 'rxraft/thread'. `handle/` runs in the application, `host/` in the thread of the node, and `link/` joins them.

export { startThread } from './handle/startThread.ts'
export { exposeReplica } from './host/exposeReplica.ts'
export type { ThreadOf, ThreadOptions } from './types.ts'
