import type { ServerConnection } from './serverConnection.ts'

/** Says what each server is doing, for the error of a client that finds no leader. */
export const describeServers = (servers: Iterable<ServerConnection>): string =>
  [...servers].map((server) => `${server.endpoint.name}: ${describeServer(server)}`).join('; ')

const describeServer = ({ failure, isOpen, leaderInfo }: ServerConnection): string =>
  isOpen
    ? leaderInfo?.id
      ? `says that ${leaderInfo.id} leads`
      : 'knows no leader'
    : (failure?.message ?? 'not connected yet')
