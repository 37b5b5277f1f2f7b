// The entry `rxraft/core`: the protocol as pure functions, for programs that bring their own clock, disk and network.

export {
  lastIndexOf,
  pack,
  slice,
  unpack,
  type Batch,
  type EntryKind,
} from '../lib/protocol/batch.ts'
export type { AppliedBatch, Event } from '../lib/protocol/events.ts'
export type { Envelope, Message } from '../lib/protocol/messages.ts'
export type { Role, State } from '../lib/protocol/state.ts'
export type { DiskEvent, DiskRequest, Loaded, Save } from '../lib/protocol/storage.ts'
export type { Answer, SnapshotChunk, Step } from '../lib/protocol/turn.ts'
export { initialState, nextTimeout, reduce } from '../node/byHand.ts'
export type { CoreOptions } from '../lib/options/options.ts'
export type { Malformed } from './net/frame.ts'
export { decodeEnvelope, encodeEnvelope } from './transport/codec/envelopes.ts'
