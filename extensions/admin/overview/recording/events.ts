import {
  distinctUntilChanged,
  filter,
  groupBy,
  map,
  mergeMap,
  throttleTime,
  type Observable,
} from 'rxjs'
import type { Notice } from 'rxraft'
import { levelOf } from 'rxraft/internal'
import { safeMessage } from '../../monitoring/logLine.ts'
import { isRepeated } from '../../monitoring/logLines.ts'
import type { Facts, ServerEvent, Time } from '../report.ts'

const CONTACT_CODES = ['peer-connected', 'peer-disconnected', 'bad-frame']

/** Notices that are routine, or that other events already tell. */
const SILENT_CODES = [
  'listening',
  'peer-connected',
  'peer-disconnected',
  'peer-down',
  'peer-unreachable',
  'space-again',
  'leader-known',
  'cluster-bootstrapped',
  'cluster-identified',
  'cluster-joined',
]

/** Milliseconds in which a notice with the same code is not recorded again. */
const REPEAT_INTERVAL = 60_000

/** Whether a connection to a peer begins or ends. */
export const isContactNotice = ({ code, peer }: Notice): boolean =>
  peer !== undefined && CONTACT_CODES.includes(code)

/** The notices that an operator should see. */
export const noticeEvents = (
  notice$: Observable<Notice>,
  format = ({ message }: Notice): string => message,
): Observable<ServerEvent> =>
  notice$.pipe(
    filter((notice) => !SILENT_CODES.includes(notice.code)),
    groupBy(({ code }) => code),
    mergeMap((same$) =>
      same$.pipe(throttleTime(REPEAT_INTERVAL), distinctUntilChanged(isRepeated)),
    ),
    map((notice) => ({
      type: 'notice',
      at: Date.now(),
      code: notice.code,
      level: levelOf(notice),
      message: format({ ...notice, message: safeMessage(notice) }),
      about: notice.peer,
    })),
  )

type Known = Partial<Facts>

/** What has happened between two moments of one server. */
export const eventsBetween = (before: Known, after: Known, at: Time): ServerEvent[] => [
  ...ownEvents(before, after, at),
  ...peerEvents(before, after, at),
  // A server that reads its log sees old membership changes again.
  ...(before.isCaughtUp ? memberEvents(before, after, at) : []),
]

function* ownEvents(
  before: Known,
  { full = null, snapshots }: Known,
  at: Time,
): Generator<ServerEvent> {
  if (full !== (before.full ?? null)) yield { type: 'full', at, full }
  const { count = 0, took = 0 } = before.snapshots ?? {}
  if (snapshots !== undefined && snapshots.count > count) {
    yield { type: 'snapshot', at, took: (snapshots.took - took) / (snapshots.count - count) }
  }
}

function* peerEvents(before: Known, { peers = [] }: Known, at: Time): Generator<ServerEvent> {
  for (const { id: peer, isAnswering, behind } of peers) {
    const was = before.peers?.find(({ id }) => id === peer)
    if (was === undefined) continue
    if (isAnswering !== was.isAnswering)
      yield { type: isAnswering ? 'peerFound' : 'peerLost', at, peer }
    if (!isAnswering || behind === undefined || was.behind === undefined) continue
    if (behind > 0 !== was.behind > 0)
      yield { type: behind > 0 ? 'peerBehind' : 'peerInStep', at, peer }
  }
}

function* memberEvents(
  { members: before = [] }: Known,
  { members = [] }: Known,
  at: Time,
): Generator<ServerEvent> {
  for (const { id: peer, role } of members) {
    const was = before.find(({ id }) => id === peer)?.role
    if (role !== was && role !== 'leaving')
      yield { type: was ? 'changed' : 'joined', at, peer, role }
  }
  for (const { id: peer } of before) {
    if (!members.some(({ id }) => id === peer)) yield { type: 'removed', at, peer }
  }
}
