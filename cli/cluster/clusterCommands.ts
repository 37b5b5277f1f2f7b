import { Option, type Command } from 'commander'
import { messageOf, type MembershipChange } from 'rxraft'
import {
  formatMemberAddresses,
  parseMemberAddresses,
  formatAddress,
  parseAddress,
} from '../../extensions/admin/addresses.ts'
import { parseInteger, parsePriority, parseWith } from '../optionParsers.ts'
import { request, clientCommand, print, type ClientCommandOptions } from '../cliClient.ts'
import type { ServerSentEvent } from '../../extensions/admin/httpClient/sse.ts'
import {
  jsonIn,
  type HttpResponse,
  type HttpRequest,
} from '../../extensions/admin/httpClient/httpRequest.ts'
import { EXIT_FAILED, type Io } from '../io.ts'
import type { MemberInfo } from '../../extensions/admin/memberList.ts'
import { printable } from '../../extensions/admin/printable.ts'
import { HIGHEST_PRIORITY } from '../../extensions/admin/http/memberChange.ts'
import { addressVia, clusterStatus } from '../../extensions/admin/httpClient/clusterStatus.ts'

type Exit = (status: number) => void

/** Adds the commands that manage the cluster and not its keys. */
export function addClusterCommands(program: Command, io: Io, exit: Exit): void {
  const members = program.command('members').description('list, add, remove and promote members')
  addAdd(members, io)
  addRemove(members, io)
  addPromote(members, io)
  addPriority(members, io)
  addResize(members, io)
  addListing(members, io)
  addTransfer(program, io)
  addSnapshot(program, io, exit)
}

interface ChangeResponse {
  readonly index: number
  readonly members: readonly MemberInfo[]
}

interface AddFlags {
  readonly learner?: true
  readonly witness?: true
  readonly force?: true
}

const parseNewAddress = (text: string): string =>
  /^[^\s,/]+:\d+$/.test(text)
    ? formatAddress(parseAddress(text))
    : formatMemberAddresses(parseMemberAddresses(text))

function addAdd(members: Command, io: Io): void {
  clientCommand(
    members,
    'add <id>',
    'add a server, which votes once it has caught up, or change its address',
  )
    .argument(
      '<address>',
      'its addresses: HOST:PORT,http://HOST:PORT, or HOST:PORT in an application',
      parseWith(parseNewAddress),
    )
    .option('--learner', 'add it without a vote')
    .addOption(new Option('--witness', 'add it with a vote, but without data').conflicts('learner'))
    .option('--force', 'do not check that the server answers at its address')
    .action(async (id: string, address: string, flags: ClientCommandOptions & AddFlags) => {
      const list = flags.witness ? 'witnesses' : flags.learner ? 'learners' : 'voters'
      const change = { [list]: [id], addresses: { [id]: address } }
      await changeMembers(
        io,
        flags,
        change,
        (index) => `${id} is a member since index ${index}`,
        flags.force,
      )
    })
}

function addRemove(members: Command, io: Io): void {
  clientCommand(members, 'remove <id>', 'remove a server from the cluster').action(
    async (id: string, flags: ClientCommandOptions) => {
      const path = `/members/${encodeURIComponent(id)}`
      const response = await askWithProgress({ method: 'DELETE', path }, io, flags)
      print(
        io,
        flags,
        jsonIn<ChangeResponse>(response),
        ({ index }) => `${id} is removed since index ${index}`,
      )
    },
  )
}

function addPromote(members: Command, io: Io): void {
  clientCommand(
    members,
    'promote <id>',
    "give a learner a vote in a working cluster; unlike 'rxraft promote', this loses no writes",
  ).action(async (id: string, flags: ClientCommandOptions) => {
    await changeMembers(io, flags, { voters: [id] }, (index) => `${id} votes since index ${index}`)
  })
}

function addPriority(members: Command, io: Io): void {
  clientCommand(
    members,
    'priority <id>',
    'set the priority of a server: those with a higher one lead if they can',
  )
    .argument('<number>', `0 (the default) to ${HIGHEST_PRIORITY}`, parseWith(parsePriority))
    .action(async (id: string, priority: number, flags: ClientCommandOptions) => {
      const format = (index: number): string =>
        `${id} has priority ${priority} since index ${index}`
      await changeMembers(io, flags, { priorities: { [id]: priority } }, format)
    })
}

function addResize(members: Command, io: Io): void {
  clientCommand(members, 'resize', 'set the number of voters among replicas')
    .argument('<voters>', '1 to 15, such as 3 or 5', parseWith(parseInteger))
    .action(async (voters: number, flags: ClientCommandOptions) => {
      const body = Buffer.from(JSON.stringify({ voters }))
      const options = { ...flags, timeout: PROGRESS_TIMEOUT }
      const response = await request({ method: 'PUT', path: '/voters', body }, options)
      print(io, flags, jsonIn<ChangeResponse>(response), ({ members }) => {
        const count = members.filter(({ role }) => role === 'voter' || role === 'witness').length
        return `the cluster has ${count} of ${voters} voters`
      })
    })
}

async function changeMembers(
  io: Io,
  flags: ClientCommandOptions,
  change: MembershipChange,
  format: (index: number) => string,
  isForced = false,
): Promise<void> {
  const path = isForced ? '/members?force=true' : '/members'
  const body = Buffer.from(JSON.stringify(change))
  const response = await askWithProgress({ method: 'POST', path, body }, io, flags)
  print(io, flags, jsonIn<ChangeResponse>(response), ({ index }) => format(index))
}

/**
 * Milliseconds without data after which a server counts as gone. Servers send a keep-alive every 15
 * s.
 */
const PROGRESS_TIMEOUT = 40_000

/** Waits as long as the change takes, and prints its progress. */
function askWithProgress(
  httpRequest: HttpRequest,
  io: Io,
  { servers, credentials }: ClientCommandOptions,
): Promise<HttpResponse> {
  const headers = { accept: 'text/event-stream' }
  const onEvent = (event: ServerSentEvent): void => {
    const line = formatProgress(event)
    if (line !== undefined) io.err(`${line}\n`)
  }
  return request(
    { ...httpRequest, headers, onEvent },
    { servers, credentials, timeout: PROGRESS_TIMEOUT },
  )
}

function formatProgress({ event, data }: ServerSentEvent): string | undefined {
  if (event !== 'progress') return undefined
  const { type, left } = JSON.parse(data) as { readonly type: string; readonly left?: number }
  return type === 'catchingUp'
    ? `catching up: ${left} entries left`
    : 'waiting for a majority of the old voters and of the new ones'
}

interface Membership extends ChangeResponse {
  readonly leader: string | null
}

function addListing(members: Command, io: Io): void {
  clientCommand(members, 'list', 'list the members and their addresses').action(
    async (flags: ClientCommandOptions) => {
      const response = await request({ method: 'GET', path: '/members' }, flags)
      print(io, flags, jsonIn<Membership>(response), ({ members, leader }) =>
        members.map((member) => formatMember(member, leader)).join('\n'),
      )
    },
  )
}

function formatMember(
  { id, role, peer = '', http = '', priority }: MemberInfo,
  leader: string | null,
): string {
  const addresses =
    `${printable(id)}  ${id === leader ? 'leader' : role}  ${printable(peer)}  ${http}`.trimEnd()
  return priority === undefined ? addresses : `${addresses}  priority ${priority}`
}

function addTransfer(program: Command, io: Io): void {
  clientCommand(
    program,
    'transfer [id]',
    'transfer leadership to this server, or to the best candidate',
  ).action(async (to: string | undefined, flags: ClientCommandOptions) => {
    const body = Buffer.from(JSON.stringify({ to }))
    const response = await request({ method: 'POST', path: '/transfer', body }, flags)
    print(
      io,
      flags,
      jsonIn<{ readonly leader: string }>(response),
      ({ leader }) => `${leader} leads`,
    )
  })
}

interface SnapshotResult {
  readonly server: string
  readonly index?: number
  readonly error?: string
}

function addSnapshot(program: Command, io: Io, exit: Exit): void {
  const description = 'take a snapshot now, on this server or on each one'
  clientCommand(program, 'snapshot [id]', description)
    .option('--list', 'take none: list the snapshot that each server keeps')
    .action(async (id: string | undefined, flags: ClientCommandOptions & { list?: true }) => {
      if (id !== undefined && flags.list === undefined) return takeSnapshotAt(id, io, flags)
      const servers = await eachServer(flags)
      const all = flags.list
        ? await listSnapshots(servers, id, flags)
        : await Promise.all(servers.map((server) => takeSnapshot(server, flags)))
      print(io, flags, all, () => all.map(formatSnapshot).join('\n'))
      if (all.some(({ error }) => error !== undefined)) exit(EXIT_FAILED)
    })
}

const formatSnapshot = ({ server, index, error }: SnapshotResult): string =>
  `${server}  ${error ?? (index === 0 ? 'none' : `through ${index}`)}`

async function listSnapshots(
  servers: readonly string[],
  id: string | undefined,
  { credentials }: ClientCommandOptions,
): Promise<readonly SnapshotResult[]> {
  const all = await clusterStatus(servers, credentials)
  const wanted = all.filter(({ status }) => id === undefined || status?.id === id)
  if (wanted.length === 0) throw new Error(`no server ${id} has answered: name it in '--servers'`)
  return wanted.map(({ server, status, error = '' }) =>
    status === undefined ? { server, error } : { server, index: status.snapshotIndex },
  )
}

/** The given servers, or all members of an application. */
async function eachServer({
  servers,
  credentials,
}: ClientCommandOptions): Promise<readonly string[]> {
  const relay = (await clusterStatus(servers, credentials)).find(({ status }) => status?.relays)
  return relay?.status?.members.map(({ id }) => addressVia(relay.server, id)) ?? servers
}

/** Milliseconds that a server has to write its snapshot. */
const SNAPSHOT_TIMEOUT = 600_000

async function takeSnapshotAt(id: string, io: Io, flags: ClientCommandOptions): Promise<void> {
  const body = Buffer.from(JSON.stringify({ server: id }))
  const response = await request(
    { method: 'POST', path: '/snapshot', body },
    { ...flags, timeout: SNAPSHOT_TIMEOUT },
  )
  const result = jsonIn<{ readonly index: number }>(response)
  print(io, flags, result, ({ index }) => `${printable(id)}  through ${index}`)
}

async function takeSnapshot(
  server: string,
  { credentials }: ClientCommandOptions,
): Promise<SnapshotResult> {
  try {
    const httpRequest = { method: 'POST', path: '/snapshot' } as const
    const response = await request(httpRequest, {
      servers: [server],
      credentials,
      retryFor: 0,
      timeout: SNAPSHOT_TIMEOUT,
    })
    return { server, ...jsonIn<{ readonly index: number }>(response) }
  } catch (error) {
    return { server, error: messageOf(error) }
  }
}
