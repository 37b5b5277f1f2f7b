import type { IncomingMessage } from 'node:http'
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
import type { Limits } from '../limits/limits.ts'
import { isForCoordination } from '../store/coordination.ts'
import type { StoreNode } from '../store/types.ts'
import type { CoordinationGate } from './gate.ts'
import { createReserve, readNow } from './space.ts'

interface Parts {
  readonly node: StoreNode
  readonly gate: CoordinationGate
  readonly lackOf: FindMissingRight
  readonly limits: Pick<Limits, 'refusal'> | undefined
}

/** Adds `coordinate(client)` to what clients may do. The prefix of a token limits names as it limits keys. */
export function withCoordination(
  keys: ClientService,
  { node, gate, lackOf, limits }: Parts,
): ClientService {
  const lackFor = (from: IncomingMessage | undefined, role: Role, names: readonly string[]) =>
    names.length === 0
      ? lackOf(from, { role })
      : names.map((name) => lackOf(from, { role, keys: name })).find(Boolean)
  const reserve = createReserve()
  const spaceRefusal = (command: CoordinationCommand) => {
    const refusal = limits?.refusal()
    if (refusal === undefined) return reserve.refill()
    const grows = readNow(node, { type: 'grows', command }) ?? STORING.includes(command.type)
    return grows && !reserve.covers(command) ? refusal : undefined
  }
  return {
    ...keys,
    checkCommand(sent, from) {
      if (!isForCoordination(sent)) return keys.checkCommand(sent, from)
      const [, command] = sent
      return (
        refusalMessage(() => checkCommand(command)) ??
        FOR_SERVERS[command.type] ??
        lackFor(from, 'write', namesIn(command)) ??
        gate.refusal(node) ??
        spaceRefusal(command)
      )
    },
    checkQuestion(sent, from) {
      if (!isForCoordination(sent)) return keys.checkQuestion(sent, from)
      const [, query] = sent
      return (
        refusalMessage(() => checkQuery(query)) ??
        FOR_SERVERS[query.type] ??
        lackFor(from, 'read', namesIn(query))
      )
    },
    watch(topic, from) {
      if (!isForCoordination(topic)) return keys.watch(topic, from)
      // This call checks the form of the topic, and subscribes to nothing yet.
      const source = serveCoordination(node).watch(topic)
      const { type, name } = topic[1] as { readonly type: string; readonly name: string }
      // The name of a process is a random one that only it knows, and the time has none.
      const lack = lackFor(from, 'read', type === 'process' || type === 'time' ? [] : [name])
      if (lack !== undefined) throw new Error(lack)
      return source
    },
  }
}

const STORING = ['add', 'set', 'limit']

const FOR_SERVERS: Partial<Record<string, string>> = {
  tick: 'only servers set the time',
  upgrade: 'only servers switch the rules',
  gone: 'only servers report deaths',
  origins: 'only servers list processes',
  space: 'only servers measure their space',
  surplus: 'only servers measure their space',
  grows: 'only servers measure their space',
}
