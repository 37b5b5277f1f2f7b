// The entry `rxraft/admin`.

export { admin, type Admin } from './application/admin.ts'
export { adminForHandle } from './application/inThread.ts'
export type { AdminOptions } from './application/options.ts'
export type { AnyNode, Waiting } from './anyNode.ts'
