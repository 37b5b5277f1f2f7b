import { existsSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { defer, filter, ignoreElements, retry, switchMap, take, type Observable } from 'rxjs'
import type { Status } from 'rxraft'
import type { AnyNode } from '../../../extensions/admin/anyNode.ts'
import { listedMembers } from '../../../extensions/admin/memberList.ts'

/**
 * An empty file that says that this server has been a member. If the cluster no longer lists it, it
 * was removed.
 */
const FILE = 'member'

/** Milliseconds until the file is tried again after an error. */
const PAUSE = 1_000

export const wasMember = (directory: string): boolean => existsSync(join(directory, FILE))

/** Creates the file once a committed configuration contains this server. Emits nothing. */
export const writeMembershipMarker = (node: AnyNode, directory: string): Observable<never> =>
  node.status$.pipe(
    filter(isMember),
    take(1),
    switchMap(() => defer(() => write(directory)).pipe(retry({ delay: PAUSE }))),
    ignoreElements(),
  )

const isMember = ({ id, members, commitIndex }: Status): boolean =>
  commitIndex > 0 &&
  members.index <= commitIndex &&
  listedMembers(members).some((member) => member.id === id)

async function write(directory: string): Promise<void> {
  const file = await open(join(directory, FILE), 'a')
  try {
    await file.sync()
  } finally {
    await file.close()
  }
}
