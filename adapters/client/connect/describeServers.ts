import type { ServerConnection } from './serverConnection.ts'

/** Says what each server is doing, for the error of a client that finds no leader. `noteOf` may know more of an open one. */
export function describeServers(
  servers: Iterable<ServerConnection>,
  noteOf?: (server: ServerConnection) => string | undefined,
): string {
  const all = [...servers]
  const notes = all.map((server) => {
    const note = server.isOpen ? noteOf?.(server) : undefined
    return `${server.endpoint.name}: ${note ?? describeServer(server)}`
  })
  const namesAnother = ({ isOpen, leaderInfo }: ServerConnection) =>
    isOpen && leaderInfo!.id !== '' && all.every(({ id }) => id !== leaderInfo!.id)
  return notes.join('; ') + (all.every(namesAnother) ? LACKS_LEADER : '')
}

const LACKS_LEADER =
  '. This client has no address of the leader: list every server in `servers`, or give the servers `addressOf`'

const describeServer = ({ failure, isOpen, leaderInfo }: ServerConnection): string =>
  isOpen
    ? leaderInfo?.id
      ? `says that ${leaderInfo.id} leads`
      : 'knows no leader'
    : (failure?.message ?? 'not connected yet')
