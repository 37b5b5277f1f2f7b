import type { ServerConnection } from './serverConnection.ts'

/** Says what each server is doing, for the error of a client that finds no leader. `noteOf` may know more of an open one. */
export const describeServers = (
  servers: Iterable<ServerConnection>,
  noteOf?: (server: ServerConnection) => string | undefined,
): string =>
  [...servers]
    .map((server) => {
      const note = server.isOpen ? noteOf?.(server) : undefined
      return `${server.endpoint.name}: ${note ?? describeServer(server)}`
    })
    .join('; ')

const describeServer = ({ failure, isOpen, leaderInfo }: ServerConnection): string =>
  isOpen
    ? leaderInfo?.id
      ? `says that ${leaderInfo.id} leads`
      : 'knows no leader'
    : (failure?.message ?? 'not connected yet')
