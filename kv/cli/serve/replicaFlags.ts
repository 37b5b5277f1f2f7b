import { Option } from 'commander'
import {
  formatAddress,
  type Address,
  type MemberAddresses,
} from '../../../extensions/admin/addresses.ts'
import type { ServeOptions } from '../../serveOptions.ts'
import { parseInteger, parseWith, repeatableList } from '../../../cli/optionParsers.ts'
import { LIBRARY_DEFAULTS } from './libraryDefaults.ts'
import { checkScheme, type Fail, type SecurityFlags } from './serveSecurity.ts'

/** Flags of servers that find their cluster by themselves. */
export interface ReplicaFlags {
  readonly discover?: readonly string[]
  readonly voters?: number
  readonly bootstrap?: ReturnType<typeof parseBootstrap>
  readonly dnsServer?: readonly string[]
  readonly waitForSuccessor?: true
  readonly leaveTimeout?: number
}

const DEFAULT_PORT = 7001
const MAX_TIMEOUT = 2 ** 31 - 1

export function replicaOptions(): Option[] {
  return [
    new Option(
      '--discover <name>',
      `run as one of several equal replicas, and find the others: a DNS name such as peers:7001, an SRV name, or HOST:PORT of each. A name without a port takes that of --listen, or ${DEFAULT_PORT}`,
    )
      .argParser(repeatableList(parseList))
      .conflicts(['member', 'priority', 'existing', 'join', 'learner', 'witness']),
    new Option(
      '--voters <n>',
      `with --discover: number of voters, until the cluster has stored it; default: ${LIBRARY_DEFAULTS.voters}`,
    ).argParser(parseWith(parseInteger)),
    new Option(
      '--bootstrap <date|n|false>',
      'with --discover: empty replicas begin a new cluster only before this date, whenever so many meet, or never; default: false',
    ).argParser(parseWith(parseBootstrap)),
    new Option(
      '--dns-server <ip>',
      `with --discover: DNS server to ask, as IP or IP:PORT; repeat it for each one; default: ${LIBRARY_DEFAULTS.dnsServers}`,
    ).argParser(repeatableList(parseList)),
    new Option(
      '--wait-for-successor',
      'a stopping replica waits for a standby even if none runs yet; use it if the disk goes with the replica',
    ).conflicts('member'),
    new Option(
      '--leave-timeout <ms>',
      `time in which a stopping replica passes its vote on; the snapshot and the stop take up to 5 s more each; default: ${LIBRARY_DEFAULTS.timeout}`,
    )
      .argParser(parseWith(parseInteger))
      .conflicts('member'),
  ]
}

function parseList(text: string): string[] {
  const items = text.split(/[\s,]+/).filter((item) => item !== '')
  if (items.length === 0) throw new Error('it is empty: expected a name or an address')
  return items
}

function parseBootstrap(text: string): { until: string } | number | false {
  if (/^(false|no|off)$/i.test(text)) return false
  if (/^[1-9]\d*$/.test(text)) return parseInteger(text)
  if (/^\d{4}-/.test(text)) return { until: text }
  throw new Error(
    `"${text}" should be a time about an hour after the first start, such as 2026-05-04T15:00Z, a number of replicas, such as 3, or false`,
  )
}

interface OtherFlags extends SecurityFlags {
  readonly id?: string
  readonly listen?: Address
  readonly advertise?: MemberAddresses
}

export function toReplicaOptions(
  flags: ReplicaFlags & OtherFlags,
  fail: Fail,
): Pick<ServeOptions, 'replica' | 'leave'> {
  const { discover, voters, bootstrap, dnsServer, advertise, listen, leaveTimeout } = flags
  if (leaveTimeout !== undefined && leaveTimeout > MAX_TIMEOUT)
    fail(`option '--leave-timeout' is invalid: expected at most ${MAX_TIMEOUT}`)
  const leave = {
    waitForSuccessor: flags.waitForSuccessor === true,
    ...(leaveTimeout !== undefined && { timeout: leaveTimeout }),
  }
  if (discover === undefined) {
    if ((voters ?? bootstrap ?? dnsServer) !== undefined)
      fail("option '--discover' is missing: '--voters', '--bootstrap' and '--dns-server' need it")
    return { leave }
  }
  if (advertise !== undefined) checkScheme(advertise, '--advertise', flags, fail)
  const port = listen?.port ?? DEFAULT_PORT
  const withPort = (name: string): string =>
    /^[a-z\d][\w.-]*$/i.test(name) ? formatAddress({ host: name, port }) : name
  return {
    leave,
    replica: {
      discover: discover.map(withPort).join(),
      id: flags.id,
      voters,
      bootstrap,
      dnsServers: dnsServer,
      advertise,
    },
  }
}
