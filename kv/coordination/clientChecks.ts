import type { IncomingMessage } from 'node:http'
import {
  checkCommand,
  checkQuery,
  namesIn,
  serveCoordination,
  type CoordinationCommand,
} from 'rxraft/coordination'
import { refusalMessage, type FindMissingRight } from '../access/clientRights.ts'
import type { Role } from '../access/rights.ts'
import type { ClientService } from '../clients/clientService.ts'
import type { Limits } from '../limits/limits.ts'
import { isForCoordination } from '../store/coordination.ts'
import type { StoreNode } from '../store/types.ts'
import type { CoordinationGate } from './gate.ts'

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
  return {
    ...keys,
    checkCommand(sent, from) {
      if (!isForCoordination(sent)) return keys.checkCommand(sent, from)
      const [, command] = sent
      return (
        refusalMessage(() => checkCommand(command)) ??
        (command.type === 'tick' ? 'only servers set the time' : undefined) ??
        lackFor(from, 'write', namesIn(command)) ??
        gate.refusal(node) ??
        (needsSpace(command) ? limits?.refusal() : undefined)
      )
    },
    checkQuestion(sent, from) {
      if (!isForCoordination(sent)) return keys.checkQuestion(sent, from)
      const [, query] = sent
      return refusalMessage(() => checkQuery(query)) ?? lackFor(from, 'read', namesIn(query))
    },
    watch(topic, from) {
      if (!isForCoordination(topic)) return keys.watch(topic, from)
      // This call checks the form of the topic, and subscribes to nothing yet.
      const source = serveCoordination(node).watch(topic)
      const lack = lackFor(from, 'read', [(topic[1] as { readonly name: string }).name])
      if (lack !== undefined) throw new Error(lack)
      return source
    },
  }
}

/** Workers, locks and schedules go on at a limit: an error would end them, and workers free space. */
const needsSpace = ({ type }: CoordinationCommand): boolean => type === 'add' || type === 'set'
