import type { EntryKind } from '../protocol/batch.ts'
import type { ChangeRefusedReason, TransferFailedReason } from '../protocol/errors.ts'
import type { Compact, DiskEvent, Loaded } from '../protocol/storage.ts'
import type { SnapshotChunk } from '../protocol/turn.ts'
import type { MembershipChange, SnapshotMeta } from '../protocol/types.ts'
import type { ProposalProgress, RequestId, SubmitObserver } from './node.ts'

/** @deprecated Use `ProposalProgress`. */
export type Progress<R> = ProposalProgress<R>
/** @deprecated Use `SubmitObserver`. */
export type Settle<R> = SubmitObserver<R>
/** @deprecated Use `RequestId`. */
export type RequestName = RequestId
/** @deprecated Use `MembershipChange`. */
export type Plan = MembershipChange
/** @deprecated Use `SnapshotMeta`. */
export type Mark = SnapshotMeta
/** @deprecated Use `SnapshotChunk`. */
export type Piece = SnapshotChunk
/** @deprecated Use `EntryKind`. */
export type Kind = EntryKind
/** @deprecated Use `ChangeRefusedReason`. */
export type Unchanged = ChangeRefusedReason
/** @deprecated Use `TransferFailedReason`. */
export type Kept = TransferFailedReason
/** @deprecated Use `DiskEvent`. */
export type DiskFact = DiskEvent
/** @deprecated Use `Loaded`. */
export type Restored = Loaded
/** @deprecated Use `Compact`. */
export type Forget = Compact
