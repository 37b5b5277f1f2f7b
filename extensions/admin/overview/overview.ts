import type { NodeId } from 'rxraft'
import type { Campaign, Commits, Facts, Report, RoleSince, ServerEvent, Time } from './report.ts'

/** An element of the stream `GET /overview`, with the times of the server that gathers them. */
export type Message =
  /** The stream begins. `by` gathers the reports. */
  | { readonly type: 'hello'; readonly by: NodeId; readonly at: Time }
  | { readonly type: 'report'; readonly from: NodeId; readonly report: Report }
  /** A server does not answer any more. */
  | { readonly type: 'lost'; readonly server: NodeId; readonly at: Time }

/** A message, and when it came. */
export interface Received {
  readonly message: Message
  /** On the clock of whoever looks. */
  readonly at: Time
}

/** All that is known about the last 15 minutes of a cluster. */
export interface Overview {
  /** The server that gathers the reports. */
  readonly by: NodeId
  /** Add this to the clock of whoever looks, and you get that of the server that gathers. */
  readonly clockOffset: number
  /** When the last message came, on the clock of whoever looks. */
  readonly receivedAt: Time
  readonly servers: Readonly<Record<NodeId, ServerHistory>>
  /** The commits that any server has reported, each once, oldest first. */
  readonly commits: readonly Commits[]
}

/** What is known about one server. */
export interface ServerHistory {
  /** When it reported for the last time. */
  readonly at: Time
  /** Since when it remembers everything: usually its start. */
  readonly since: Time
  /** Since when it does not answer. `undefined` if it answers. */
  readonly lostAt: Time | undefined
  /** When it did not answer before, oldest first. */
  readonly absences: readonly Absence[]
  readonly facts: Partial<Facts>
  readonly roles: readonly RoleSince[]
  readonly commits: readonly Commits[]
  readonly events: readonly ServerEvent[]
  readonly campaign: Campaign | undefined
}

export interface Absence {
  readonly from: Time
  readonly to: Time
}

export const NOTHING_KNOWN: Overview = {
  by: '',
  clockOffset: 0,
  receivedAt: 0,
  servers: {},
  commits: [],
}

/** Milliseconds of which servers and viewers remember everything. */
const MEMORY = 900_000

/** Number of events of each type that are remembered for longer. */
const MAX_EVENTS = 30

/** Milliseconds between two reports. */
export const REPORT_INTERVAL = 1_000

export const historyOf = ({ servers }: Overview, id: NodeId): ServerHistory =>
  Object.hasOwn(servers, id) ? servers[id]! : NO_HISTORY

/** Whether these facts come from another server than the member `id`, or from another cluster. */
export function isStranger(overview: Overview, id: NodeId, facts: Partial<Facts>): boolean {
  if (id === overview.by) return false
  const { identity: own = facts.identity } = historyOf(overview, overview.by).facts
  return (facts.id ?? id) !== id || (facts.identity ?? own) !== own
}

/** The overview after a message. */
export function foldMessage(overview: Overview, { message, at }: Received): Overview {
  const received = { ...overview, receivedAt: at }
  switch (message.type) {
    case 'hello':
      return { ...received, by: message.by, clockOffset: message.at - at }
    case 'report': {
      const { commits: more = [], ...report } = message.report
      const before = historyOf(overview, message.from)
      const history = foldReport(before, report)
      if (isStranger(overview, message.from, history.facts))
        return withServer(received, message.from, history)
      // A new cluster at the same address counts its entries from 1 again.
      const { identity = history.facts.identity } = before.facts
      const known = identity === history.facts.identity ? overview.commits : []
      const commits = dropOld(mergeCommits(known, more), report.at - MEMORY)
      const after = withServer({ ...received, commits }, message.from, history)
      // Small differences are delays of the message, and would make the picture shake.
      const hasDrifted = Math.abs(report.at - at - overview.clockOffset) > REPORT_INTERVAL
      const clockOffset = Math.max(hasDrifted ? -Infinity : overview.clockOffset, report.at - at)
      return message.from === overview.by ? { ...after, clockOffset } : after
    }
    case 'lost': {
      const before = historyOf(overview, message.server)
      const lostAt = before.lostAt ?? Math.min(message.at, before.at + REPORT_INTERVAL)
      return withServer(received, message.server, { ...before, lostAt, campaign: undefined })
    }
  }
}

/** Counts each entry once, at the time when the first server applied it. */
function mergeCommits(known: readonly Commits[], more: readonly Commits[]): readonly Commits[] {
  if (more.length === 0) return known
  const merged: Commits[] = []
  for (const next of [...known, ...more].sort((a, b) => a.at - b.at)) {
    const count = next.index - (merged.at(-1)?.index ?? 0)
    if (count >= next.count) merged.push(next)
    else if (count > 0) {
      const bytes = Math.round((next.bytes * count) / next.count)
      merged.push({ ...next, count, bytes, ...(next.keys && { keys: next.keys.slice(-count) }) })
    }
  }
  return merged
}

const withServer = (overview: Overview, id: NodeId, history: ServerHistory): Overview => ({
  ...overview,
  servers: { ...overview.servers, [id]: history },
})

export const NO_HISTORY: ServerHistory = {
  at: 0,
  since: 0,
  lostAt: undefined,
  absences: [],
  facts: {},
  roles: [],
  commits: [],
  events: [],
  campaign: undefined,
}

/** What is known about a server after one more report. Servers remember their own past with it. */
export function foldReport(before: ServerHistory, report: Report): ServerHistory {
  const { at, since, facts, campaign } = report
  const isRestart = since !== undefined && since > before.at && facts?.startedAt !== undefined
  // A first report repeats what the same incarnation has reported earlier.
  const repeatsFrom =
    since === undefined || since > before.at ? Infinity : Math.min(since, before.since)
  const join = <T extends Timed>(known: readonly T[], more: readonly T[] | undefined) =>
    more === undefined ? known : [...known.filter(isBefore(repeatsFrom)), ...more]
  const wasAbsent = before.at > 0 && (isRestart || before.lostAt !== undefined)
  const absence = { from: before.lostAt ?? before.at, to: isRestart ? since : at }
  return {
    at,
    since: since ?? before.since,
    lostAt: undefined,
    absences: wasAbsent ? [...before.absences, absence].slice(-MAX_EVENTS) : before.absences,
    // After a rollback, a server may report none of these.
    facts: {
      ...before.facts,
      ...(isRestart && { clients: null, level: null, seal: null }),
      ...facts,
    },
    roles: dropOldRoles(join(before.roles, report.roles), at - MEMORY),
    commits: dropOld(join(before.commits, report.commits), at - MEMORY),
    events: report.events ? dropOldEvents(join(before.events, report.events)) : before.events,
    campaign: campaign === undefined ? before.campaign : (campaign ?? undefined),
  }
}

interface Timed {
  readonly at: Time
}

const isBefore =
  (time: Time) =>
  ({ at }: Timed): boolean =>
    at < time

const dropOld = <T extends Timed>(all: readonly T[], from: Time): readonly T[] =>
  all.length > 0 && all[0]!.at < from ? all.filter(({ at }) => at >= from) : all

/** Counts by type, so that many snapshots do not push out an election. */
const dropOldEvents = (all: readonly ServerEvent[]): readonly ServerEvent[] =>
  all.filter(({ type }, i) => all.slice(i).filter((it) => it.type === type).length <= MAX_EVENTS)

/** Keeps the role that the server had at this time, too. */
const dropOldRoles = (all: readonly RoleSince[], from: Time): readonly RoleSince[] =>
  all.filter((_, i) => (all[i + 1]?.at ?? Infinity) > from)

/** One report with everything that is known about a server. */
export function wholeReport(history: ServerHistory, at = history.at): Report {
  const { facts, roles, commits, events, campaign = null } = history
  const firsts = [roles, commits, events].flatMap((all: readonly Timed[]) => all.slice(0, 1))
  const since = Math.min(history.since, ...firsts.map((first) => first.at))
  return { at, since, facts, roles, commits, events, campaign }
}

/** The report with the times of another clock, which is ahead by `ms`. */
export function shiftReport(report: Report, ms: number): Report {
  const shift = <T extends Timed>(item: T): T => ({ ...item, at: item.at + ms })
  const { since, facts, roles, commits, events, campaign } = report
  const { startedAt, snapshotAt } = facts ?? {}
  return {
    at: report.at + ms,
    ...(since !== undefined && { since: since + ms }),
    ...(facts && {
      facts: {
        ...facts,
        ...(startedAt !== undefined && { startedAt: startedAt + ms }),
        ...(snapshotAt !== undefined && { snapshotAt: snapshotAt + ms }),
      },
    }),
    ...(roles && { roles: roles.map(shift) }),
    ...(commits && { commits: commits.map(shift) }),
    ...(events && { events: events.map(shift) }),
    ...(campaign !== undefined && { campaign: campaign && shift(campaign) }),
  }
}
