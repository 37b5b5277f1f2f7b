import type { RaftNode } from 'rxraft'
import { cursorOf } from '../../node/streams/cursors.ts'
import { catchUp } from './standIn.ts'

/** The cursor that `follow` gives for an entry of this server's cluster. */
export function cursorAt(node: Pick<RaftNode<never, unknown>, 'status$'>, index: number): string {
  let cursor!: string
  const reading = node.status$.subscribe(({ identity }) => (cursor = cursorOf(identity, index)))
  catchUp()
  reading.unsubscribe()
  return cursor
}
