import { isDeviceOffline } from './pageEvents.ts'
import type { ServerConnection } from './serverConnection.ts'

/** Says what each server is doing, for the error of a client that finds no leader. `noteOf` may know more of an open one. */
export function describeServers(
  servers: Iterable<ServerConnection>,
  noteOf?: (server: ServerConnection) => string | undefined,
): string {
  const all = [...servers]
  if (isDeviceOffline() && !all.some(({ isOpen }) => isOpen)) return 'this device is offline'
  const notes = all.map((server) => {
    const note = server.isOpen ? noteOf?.(server) : undefined
    return `${server.endpoint.name}: ${note ?? describeServer(server)}`
  })
  const namesAnother = ({ knowsLeader, capabilities, leaderInfo }: ServerConnection) =>
    knowsLeader && !capabilities.forwards && all.every(({ id }) => id !== leaderInfo!.id)
  return notes.join('; ') + (all.every(namesAnother) ? LACKS_LEADER : '')
}

const LACKS_LEADER =
  '. It does not forward commands, and this client has no address of the leader: list every server in `servers`, or give the servers `addressOf`'

/** Why a client leaves a follower that does not forward. */
export const takesNoCommands = (server: ServerConnection): string =>
  describeServer(server) + LACKS_LEADER

const describeServer = ({ failure, isOpen, leaderInfo }: ServerConnection): string =>
  isOpen
    ? leaderInfo?.id
      ? `says that ${leaderInfo.id} leads`
      : 'knows no leader'
    : (failure?.message ?? 'not connected yet')
