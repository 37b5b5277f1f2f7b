import { isRaftError, RaftError } from 'rxraft'
import { connect } from 'rxraft/client'
import { whileLeader } from 'rxraft/operators'
import { of } from 'rxjs'

try {
  connect({ servers: [], cluster: 'shop' })
} catch (error) {
  of(error.name).subscribe((name) =>
    console.log(name, isRaftError(error), error instanceof RaftError),
  )
}
globalThis.whileLeader = whileLeader
