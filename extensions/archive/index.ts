// The entry of 'rxraft/archive'. docs/internals/archive.md describes its design and its format.

export { archive, type ArchivableNode, type ArchiveOptions } from './archive.ts'
export { backupsIn, type ArchivedBackup, type LineageOptions } from './backupsIn.ts'
export type { Stored } from './leader/stored.ts'
export { openArchive, type OpenArchiveOptions, type PastState } from './replay/openArchive.ts'
export type { PointOptions, ReplayOptions } from './replay/options.ts'
export { PointUnreachable, type ArchivePoint } from './replay/pointUnreachable.ts'
export {
  replayArchive,
  type ReplayArchiveOptions,
  type ReplayedCommit,
} from './replay/replayArchive.ts'
export { encrypted, type EncryptionOptions } from './targets/encrypted.ts'
export { folder } from './targets/folder.ts'
export { s3, type S3Options } from './targets/s3.ts'
export type { ArchiveTarget } from './targets/target.ts'
