// The entry of the package: everything that programs import from 'rxraft'.

export type { Batch, EntryKind } from '../lib/batch.ts'
export { randomAt } from '../lib/clock/chance.ts'
export type { Stamp } from '../lib/entries/stamps.ts'
export type { Difference } from '../lib/state/comparison.ts'
export * from '../lib/errors.ts'
export type { Event, Fingerprint, AppliedBatch } from '../lib/events.ts'
export type { Envelope, InstallSnapshot, Message } from '../lib/messages.ts'
export type {
  ChunkRead,
  ChunkRefused,
  ChunkWritten,
  DiskEvent,
  DiskRequest,
  Compact,
  Notice,
  NoticeLevel,
  ReadChunk,
  Loaded,
  Save,
  Saved,
  WriteChunk,
} from '../lib/storage.ts'
export { isCaughtUp, isReady, NotCaughtUp } from '../lib/reads.ts'
export { SessionExpired, type Session } from '../lib/requests/sessions.ts'
export type { Answer, SnapshotChunk, Step } from '../lib/turn.ts'
export type {
  Ballot,
  CommandList,
  Identity,
  Index,
  InitialMembers,
  MachineTraits,
  SnapshotMeta,
  SnapshotOrigin,
  Members,
  Millis,
  NodeId,
  MembershipChange,
  Position,
  ProtocolConfig,
  SavedIdentity,
  Term,
} from '../lib/types.ts'
export type { Role, State } from '../lib/state.ts'
export type {
  AdapterFacts,
  Bookmarked,
  BookmarkPlace,
  Described,
  Storage,
  Transport,
} from './types/adapterTypes.ts'
export { bytes, msgpack, NotReplicable, Undecodable, type Codec } from './codec.ts'
export { combine } from './combine/combine.ts'
export { partsOf, type NodePart, type PartOf, type PlainPart } from './combine/partsOf.ts'
export type { PartContext } from './combine/nested.ts'
export type {
  Combined,
  CombinedDatabase,
  CombineOptions,
  DatabaseHandlers,
  Service,
} from './combine/types.ts'
export { defineMachine, type MachineDefinition } from './define/defineMachine.ts'
export { defineUpgrade, type UpgradeDefinition } from './define/defineUpgrade.ts'
export type { DefinedMachine } from './define/types.ts'
export type * from './types/awaitable.ts'
export type {
  Call,
  Checked,
  CommandOf,
  IfTyped,
  MachineTypes,
  QueryOf,
  ResultFor,
  Typed,
  WithTypes,
} from './types/calls.ts'
export type { StandardSchema } from './types/schema.ts'
export type { NodeFor, NodeOf, TypedCalls, TypedNode } from './types/typedNode.ts'
export type * from './types/durableMachine.ts'
export type { ApplyContext, Clock, Machine, NestedCommit } from './types/machine.ts'
export * from './options/optionCheck.ts'
export { RAFT_OPTION_NAMES } from './options/names.ts'
export { commandsIn } from './machines/commandsIn.ts'
export type * from './types/comparison.ts'
export type * from './types/deprecated.ts'
export type {
  Applied,
  ApplyOptions,
  BackupOptions,
  ChangeProgress,
  Commit,
  Consistency,
  Leader,
  ProposalProgress,
  ProposeOptions,
  QueryOptions,
  RaftNode,
  RequestId,
  CallCounts,
  ReadCounts,
  RoleName,
  RoleStatus,
  SubmitObserver,
  Status,
  StopOptions,
  StopTask,
  SubmitOptions,
  Trace,
} from './types/node.ts'
export type { DurableRaftOptions, RaftOptions } from './options/options.ts'
export { levelOf } from './notices/codes.ts'
export { warnings as defaultLog } from './notices/warnings.ts'
export { whyLeaderless } from './notices/whyLeaderless.ts'
export { printable } from './support/printable.ts'
export { raft, raft$ } from './raft.ts'
export { contextOf } from './features/streams/contexts.ts'
export { ConsumerBehind } from './features/streams/consumerBehind.ts'
export type * from './types/streams.ts'
export type * from './types/toolTypes.ts'
export { restoreCluster } from './features/backup/restoreCluster.ts'
export * from '../lib/errors/backupErrors.ts'
export { verifyBackup } from './features/backup/format.ts'
export type * from './features/backup/types.ts'
