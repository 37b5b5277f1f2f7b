import { RaftError } from './raftError.ts'

/** The bytes are damaged, cut off, or no backup at all. */
export class InvalidBackup extends RaftError {
  readonly code = 'invalid-backup'
}

/** The server ended a backup early. The bytes so far are of no use. */
export class BackupInterrupted extends RaftError {
  readonly code = 'backup-interrupted'
  override readonly retryable = true

  constructor(reason: string, remedy = 'take it again') {
    super(`the backup did not finish, because ${reason}: ${remedy}`)
  }
}
