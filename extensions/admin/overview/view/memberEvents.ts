import type { ServerEvent, Time } from '../report.ts'
import type { EventView } from '../view.ts'
import { roleName } from './format.ts'
import type { Situation } from './members.ts'

/** Milliseconds in which several servers report the same thing, or start together. */
export const TOGETHER = 3_000

export const isNear = (a: Time, b: Time): boolean => Math.abs(a - b) < TOGETHER

type Change = Extract<ServerEvent, { type: 'joined' | 'changed' | 'removed' }>

/** The membership changes, each once. Among replicas, a vote that moves is one event. */
export function memberEventsOf({ members, hasReplicas }: Situation): EventView[] {
  const lastAt = new Map<string, Time>()
  const changes = members
    .flatMap(({ history }) => history.events)
    .flatMap((it) => changesIn(it, hasReplicas))
    .sort((a, b) => a.at - b.at)
    .filter(({ at, ...change }) => {
      const key = JSON.stringify([change.type, change.peer, 'role' in change && change.role])
      return !isNear(at, lastAt.get(key) ?? -Infinity) && lastAt.set(key, at)
    })
  const became = (role: string) => changes.filter((it) => it.type === 'changed' && it.role === role)
  const replaced = new Map<Change, Change>()
  const demotions = new Set(hasReplicas ? became('learner') : [])
  for (const promotion of became('voter')) {
    const demotion = [...demotions].find(
      ({ at, peer }) => peer !== promotion.peer && isNear(at, promotion.at),
    )
    if (demotion && demotions.delete(demotion)) replaced.set(promotion, demotion)
  }
  const merged = new Set(replaced.values())
  return changes
    .filter((change) => !merged.has(change))
    .map((it) => ({ at: it.at, name: it.type, text: textOf(it, replaced.get(it), hasReplicas) }))
}

function changesIn(event: ServerEvent, hasReplicas: boolean): Change[] {
  // Each replica joins as a standby, but a server may look only when it votes already.
  if (event.type === 'joined' && event.role === 'voter' && hasReplicas)
    return [
      { ...event, role: 'learner' },
      { ...event, type: 'changed' },
    ]
  return ['joined', 'changed', 'removed'].includes(event.type) ? [event as Change] : []
}

function textOf(change: Change, demotion: Change | undefined, hasReplicas: boolean) {
  const name = change.peer
  if (demotion) return [{ strong: `${name} took the vote` }, ` of ${demotion.peer}`]
  if (change.type === 'removed') return [{ strong: `${name} was removed` }]
  const role = roleName(change.role, hasReplicas)
  return change.type === 'joined'
    ? [{ strong: `${name} joined` }, `, as a ${role}`]
    : [`${name} became a ${role}`]
}
