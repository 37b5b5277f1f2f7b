// The entry `rxraft/core`: the protocol as pure functions, for programs that bring their own clock, disk and network.

export { lastIndexOf, pack, slice, unpack, type Batch, type EntryKind } from '../lib/batch.ts'
export type { AppliedBatch, Event } from '../lib/events.ts'
export type { Envelope, Message } from '../lib/messages.ts'
export type { Role, State } from '../lib/state.ts'
export type { DiskEvent, DiskRequest, Loaded, Save } from '../lib/storage.ts'
export type { Answer, SnapshotChunk, Step } from '../lib/turn.ts'
export { initialState, nextTimeout, reduce } from '../operators/byHand.ts'
export type { CoreOptions } from '../operators/options/options.ts'
export type { Malformed } from './net/frame.ts'
export { decodeEnvelope, encodeEnvelope } from './transport/codec/envelopes.ts'
