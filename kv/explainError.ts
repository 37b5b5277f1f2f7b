import {
  messageOf,
  OutsideCluster,
  RaftError,
  SecondCluster,
  StorageError,
  UnknownMembers,
  ConfigError,
  type Notice,
} from 'rxraft'
import { ListenError } from 'rxraft/transport/tcp'
import { formatAddress } from '../extensions/admin/addresses.ts'
import { formatConfigError, inFlags } from './flags.ts'
import { shortIdentity } from '../extensions/admin/membership/identities.ts'
import { SECOND_CLUSTER_FILE } from './serve/membership/secondClusterMarker.ts'
import type { ServeOptions } from './serveOptions.ts'

/** Replaces names of options by flags in a notice. */
export const formatNotice = ({ code, message }: Notice): string =>
  code === 'members-ignored'
    ? message
        .replace('the option `members`', '--member')
        .replace(/change the members$/, 'use rxraft members add')
    : inFlags(message).replace(/node\.promises\.change\(.*\)$/, 'rxraft members add')

/** An error of the library, explained for the command line. It keeps its code. */
class ExplainedError extends RaftError {
  readonly code: string

  constructor(cause: Error, message: string, code: string) {
    super(message, { cause })
    this.code = code
  }
}

type AddressOptions = Pick<ServeOptions, 'data' | 'clients' | 'http'>

/**
 * Adds to an error that stops a server what the operator can do. Other errors are returned as they
 * are.
 */
export function explainError(error: unknown, options: AddressOptions): unknown {
  const { data } = options
  if (error instanceof UnknownMembers)
    return new ExplainedError(error, unknownMembers(error, data), error.code)
  if (error instanceof OutsideCluster)
    return new ExplainedError(error, outsideCluster(error, data), error.code)
  if (error instanceof SecondCluster)
    return new ExplainedError(error, secondCluster(error, data), error.code)
  if (error instanceof ConfigError)
    return new ExplainedError(error, formatConfigError(error), error.code)
  const { syscall = '', code = '' } = systemErrorIn(error)
  if (syscall === 'listen')
    return new ExplainedError(error as Error, listenFailure(error, options), 'listen')
  if (error instanceof StorageError && DIRECTORY_FAULTS.has(code)) {
    return new ExplainedError(error, `--data ${data} ${DIRECTORY_FAULTS.get(code)}`, error.code)
  }
  if (error instanceof StorageError && syscall === 'mkdir') {
    const message = `--data ${data} cannot be created (${code}): name another directory`
    return new ExplainedError(error, message, error.code)
  }
  return error
}

/** The ports for clients and for peers have options of the same names, but different flags. */
export const forClients = (error: ConfigError): ConfigError =>
  Object.assign(error, {
    option: error.option.replace(/^(listen|secret)$/, 'clients.$1'),
    message: error.message.replace('`secret`', '--clients-secret-file'),
  })

/** The operating system's error: the error itself, or its cause. */
function systemErrorIn(error: unknown): Partial<NodeJS.ErrnoException> {
  const { syscall, cause } = error as Partial<NodeJS.ErrnoException>
  return (syscall === undefined ? cause : error) ?? {}
}

const DIRECTORY_FAULTS = new Map([
  ['EEXIST', 'is a file: name a directory'],
  ['ENOTDIR', 'is below a file: name a directory'],
  ['EACCES', 'is not writable for this user: change its owner, or name another directory'],
  ['EROFS', 'is on a disk that is read-only: name another directory'],
])

/** Explains why the server cannot listen, and names the flag with the address. */
function listenFailure(error: unknown, { clients, http }: AddressOptions): string {
  const at = error instanceof ListenError ? error.address : formatAddress(http)
  const option = !(error instanceof ListenError)
    ? '--http'
    : clients !== undefined && at === formatAddress(clients)
      ? '--clients'
      : '--listen'
  const { code = '' } = systemErrorIn(error)
  return `cannot listen on ${at}: ${PORT_FAULTS.get(code) ?? messageOf(error)} (${option})`
}

const PORT_FAULTS = new Map([
  [
    'EADDRINUSE',
    'the port is in use, perhaps by this server itself. Stop that process, or choose another port',
  ],
  ['EADDRNOTAVAIL', 'this machine has no such address. Name one that it has, or 0.0.0.0 for all'],
  ['EACCES', 'this user may not use the port. Choose one from 1024 on'],
])

function unknownMembers({ id, cluster, members, unknown }: UnknownMembers, directory: string) {
  const others = members.filter((member) => member !== id)
  const whose = others.length === 0 ? `${id} alone` : members.join(', ')
  const unknownIds = unknown.join(' and ')
  return (
    `${directory} belongs to cluster ${shortIdentity(cluster)} of ${whose}, but --member also names ${unknownIds}. ` +
    `Start ${id} with --member for ${members.join(', ')} only, and ${unknownIds} on empty directories with --join`
  )
}

const secondCluster = ({ id, peer }: SecondCluster, directory: string): string =>
  `${id} has begun a second cluster, without the data that ${peer} has. Start ${peer} with its old --member list, ` +
  `empty ${directory}, and start ${id} with --join. If the data of ${peer} is not wanted, ` +
  `empty its directory, and delete the file ${SECOND_CLUSTER_FILE} here`

function outsideCluster(
  { id, cluster, leader, leaderCluster }: OutsideCluster,
  directory: string,
): string {
  const own = cluster === undefined ? 'a cluster' : 'cluster'
  return (
    `${directory} belongs to ${own} ${shortIdentity(cluster)}, but ${leader} leads cluster ${shortIdentity(leaderCluster)}, which has ${id} as a member. ` +
    `Give ${id} its own directory, or an empty one if it never had another. If the cluster of ${directory} is the right one, ` +
    'stop the other servers, empty their directories, and see "A lost quorum" in docs/operate/troubleshooting.md'
  )
}
