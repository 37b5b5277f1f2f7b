import { distinctUntilChanged, filter, map, pipe, scan, type OperatorFunction } from 'rxjs'
import type { NodeId, Step } from 'rxraft'
import type { Campaign, Report, ServerEvent } from '../report.ts'

interface Tracked {
  readonly campaign: Campaign | undefined
  /** The leader that told this server to campaign. */
  readonly from: NodeId | undefined
  readonly isLeader: boolean
  readonly change: Pick<Report, 'campaign' | 'events'> | undefined
}

const IDLE: Tracked = { campaign: undefined, from: undefined, isLeader: false, change: undefined }

/** Emits the votes while this server asks for them, and an event when it is elected. */
export const elections = (
  now: () => number,
): OperatorFunction<Step, Pick<Report, 'campaign' | 'events'>> =>
  pipe(
    distinctUntilChanged(
      (a, b) => a.type === b.type && !('votes' in b),
      // A whole step would keep its log in memory after a compaction.
      (step: Step) => step.state.role,
    ),
    scan((tracked: Tracked, step: Step) => afterStep(tracked, step, now), IDLE),
    map(({ change }) => change),
    filter((change) => change !== undefined),
  )

function afterStep(tracked: Tracked, step: Step, now: () => number): Tracked {
  const { state, events } = step
  const { role, term, config } = state
  switch (role.type) {
    case 'precandidate':
    case 'candidate': {
      const votes = Object.fromEntries([[config.id, true], ...role.votes])
      const isPre = role.type === 'precandidate'
      const before = tracked.campaign
      const campaign = { at: before?.at ?? now(), term: isPre ? term + 1 : term, votes }
      if (JSON.stringify(before) === JSON.stringify(campaign)) return unchanged(tracked)
      const from = transferrerIn(events) ?? tracked.from
      return { campaign, from, isLeader: false, change: { campaign } }
    }
    case 'leader': {
      if (tracked.isLeader) return unchanged(tracked)
      const { campaign } = tracked
      const from = transferrerIn(events) ?? tracked.from
      const at = now()
      const event: ServerEvent = {
        type: 'leads',
        at,
        term,
        took: at - (campaign?.at ?? at),
        votes: votesOf(campaign, events, config.id),
        ...(from !== undefined && { from }),
      }
      return { ...IDLE, isLeader: true, change: { events: [event], campaign: null } }
    }
    case 'follower':
      return tracked.campaign === undefined ? IDLE : { ...IDLE, change: { campaign: null } }
  }
}

const unchanged = (tracked: Tracked): Tracked =>
  tracked.change === undefined ? tracked : { ...tracked, change: undefined }

/** The other servers that voted for this one. The last votes came in this step. */
function votesOf(campaign: Campaign | undefined, events: Step['events'], id: NodeId): NodeId[] {
  const last = events.flatMap((event) => {
    if (event.type !== 'received' || event.envelope.message.type !== 'vote') return []
    const { from, message } = event.envelope
    return message.granted && !message.pre ? [from] : []
  })
  const earlier = Object.entries(campaign?.votes ?? {}).flatMap(([voter, isGranted]) =>
    isGranted ? [voter] : [],
  )
  return [...new Set([...earlier, ...last])].filter((voter) => voter !== id).sort()
}

const transferrerIn = (events: Step['events']): NodeId | undefined => {
  for (const event of events) {
    if (event.type === 'received' && event.envelope.message.type === 'timeoutNow')
      return event.envelope.from
  }
  return undefined
}
