import { existsSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import {
  catchError,
  concat,
  defer,
  filter,
  ignoreElements,
  of,
  retry,
  switchMap,
  take,
  timer,
} from 'rxjs'
import type { Observable } from 'rxjs'
import type { Status } from 'rxraft'
import type { AnyNode } from '../../../extensions/admin/anyNode.ts'
import { listedMembers } from '../../../extensions/admin/memberList.ts'
import { logLine, type LogLine } from '../../../extensions/admin/monitoring/logLine.ts'

/**
 * An empty file that says that this server has been a member. If the cluster no longer lists it, it
 * was removed.
 */
const FILE = 'member'

/** Milliseconds until the file is tried again after an error. */
const PAUSE = 1_000

export const wasMember = (directory: string): boolean => existsSync(join(directory, FILE))

/** Creates the file once a committed configuration contains this server. Emits a line for the first failure. */
export function writeMembershipMarker(node: AnyNode, directory: string): Observable<LogLine> {
  const write$ = defer(() => write(directory)).pipe(ignoreElements())
  const again$ = timer(PAUSE).pipe(
    switchMap(() => write$),
    retry(),
  )
  const lineOf = ({ message }: Error): LogLine =>
    logLine(
      'member-file-failed',
      `this server cannot note in ${directory} that it is a member, and tries again each second: ${message}`,
    )
  return node.status$.pipe(
    filter(isMember),
    take(1),
    switchMap(() =>
      write$.pipe(catchError((error: unknown) => concat(of(lineOf(error as Error)), again$))),
    ),
  )
}

const isMember = ({ id, members, commitIndex }: Status): boolean =>
  commitIndex > 0 &&
  members.index <= commitIndex &&
  listedMembers(members).some((member) => member.id === id)

async function write(directory: string): Promise<void> {
  const file = await open(join(directory, FILE), 'a', 0o600)
  try {
    await file.sync()
  } finally {
    await file.close()
  }
}
