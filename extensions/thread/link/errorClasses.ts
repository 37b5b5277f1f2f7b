// The classes of errors that cross. A namespace import of these modules themselves would keep all of them in a page's bundle.
export * from '../../../adapters/client/protocol/errors.ts'
export * from '../../../adapters/machine/sqlite/errors.ts'
export { ListenError } from '../../../adapters/net/failure.ts'
export { Unsupported } from '../../../adapters/runtime.ts'
export * from '../../../lib/codec/errors.ts'
export * from '../../../lib/protocol/errors.ts'
// Two of these modules have this function.
export { messageOf } from '../../../lib/protocol/errors.ts'
export * from '../../../lib/protocol/errors/backupErrors.ts'
export { NotCaughtUp } from '../../../lib/protocol/additions/health/readiness.ts'
export { SessionExpired } from '../../../lib/protocol/requests/sessions.ts'
export { ConsumerBehind } from '../../../node/streams/consumerBehind.ts'
