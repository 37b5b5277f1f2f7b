import type { Caller } from 'rxraft/client/server'
import {
  checkCommand,
  checkQuery,
  namesIn,
  serveCoordination,
  type CoordinationCommand,
} from 'rxraft/coordination'
import { refusalMessage, type FindMissingRight } from '../access/clientRights.ts'
import type { Role } from '../../extensions/admin/access/rights.ts'
import type { ClientService } from '../clients/clientService.ts'
import { afterDecision, type LeaderChecks } from '../clients/leaderChecks.ts'
import { isForCoordination } from '../store/coordination.ts'
import type { StoreNode } from '../store/types.ts'
import { readNow } from './space.ts'

interface Parts {
  readonly node: StoreNode
  readonly checks: LeaderChecks
  readonly lackOf: FindMissingRight
}

/** Adds `coordinate(client)` to what clients may do. The prefix of a token limits names as it limits keys. */
export function withCoordination(
  keys: ClientService,
  { node, checks, lackOf }: Parts,
): ClientService {
  const lackFor = (caller: Caller, role: Role, names: readonly string[]) =>
    names.length === 0
      ? lackOf(caller, { role })
      : names.map((name) => lackOf(caller, { role, keys: name })).find(Boolean)
  const checkSpace = (command: CoordinationCommand) => {
    const decision = checks.space()
    if (decision === undefined) return true
    // So a renewal does not wait for the leader's reply.
    const grows = readNow(node, { type: 'grows', command }) ?? STORING.includes(command.type)
    return !grows || afterDecision(decision, (refusal) => refusal ?? true)
  }
  const allow: ClientService['allow'] = {
    ...keys.allow,
    command(sent, caller) {
      if (!isForCoordination(sent)) return keys.allow.command(sent, caller)
      const [, command] = sent
      return (
        refusalMessage(() => checkCommand(command)) ??
        FOR_SERVERS[command.type] ??
        lackFor(caller, 'write', namesIn(command)) ??
        checkSpace(command)
      )
    },
    query(sent, caller) {
      if (!isForCoordination(sent)) return keys.allow.query(sent, caller)
      const [, query] = sent
      return (
        refusalMessage(() => checkQuery(query)) ??
        FOR_SERVERS[query.type] ??
        lackFor(caller, 'read', namesIn(query)) ??
        true
      )
    },
    watch(topic, caller) {
      if (!isForCoordination(topic)) return keys.allow.watch(topic, caller)
      // The option `watch` checks the form of the topic.
      const { type, name } = Object(topic[1]) as Record<string, unknown>
      // The name of a process is a random one. The end of its watch reports its death, which is a write.
      if (type === 'process') return lackFor(caller, 'write', []) ?? true
      const names = type === 'time' ? [] : [typeof name === 'string' ? name : '']
      return lackFor(caller, 'read', names) ?? true
    },
  }
  return {
    ...keys,
    allow,
    watch: (topic) =>
      isForCoordination(topic) ? serveCoordination(node).watch(topic) : keys.watch(topic),
  }
}

const STORING = ['add', 'set', 'limit', 'setSchedule', 'setBoundedSchedule', 'runSchedule']

const FOR_SERVERS: Partial<Record<string, string>> = {
  tick: 'only servers set the time',
  upgrade: 'only servers switch the rules',
  gone: 'only servers report deaths',
  advanceSchedules: 'only servers fire schedules',
  dueSchedules: 'only servers fire schedules',
  hasSchedules: 'only servers fire schedules',
  hasCronJobs: 'only servers look at all schedules',
  origins: 'only servers list processes',
  space: 'only servers measure their space',
  surplus: 'only servers measure their space',
  grows: 'only servers measure their space',
}
