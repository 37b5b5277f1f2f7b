import { connect } from 'node:net'
import type { Command } from 'commander'
import type { NodeId } from 'rxraft'
import { inspect, recoverCluster, type Inspection } from 'rxraft/storage/file'
import {
  displayMemberAddresses,
  formatAddress,
  formatMemberAddresses,
  memberAddressesOf,
  type Address,
  type Member,
} from '../../extensions/admin/addresses.ts'
import { listedMembers } from '../../extensions/admin/memberList.ts'
import { socketsOf } from '../../kv/serve/membership/ownAddresses.ts'
import { print } from '../cliClient.ts'
import { keepingOwner } from './owner.ts'
import type { Io } from '../io.ts'
import { shellWord } from '../../extensions/admin/printable.ts'

interface Flags {
  readonly data: string
  readonly unsafe?: true
  readonly newCluster?: string
  readonly json?: true
}

/** Milliseconds that the active server has to accept a connection. Enough for two lost packets. */
const CONNECT_TIMEOUT = 5_000

export function addPromoteCommand(program: Command, io: Io): void {
  program
    .command('promote')
    .description(
      "fail over to the stopped passive server of a pair, after the active one is lost for good; may lose writes. In a working cluster, use 'members promote'",
    )
    .requiredOption('--data <directory>', 'directory of the passive server')
    .option('--unsafe', 'do it; without this option, only say what would happen')
    .option('--new-cluster <name>', 'name of the new cluster; default: the old one with .2, .3, …')
    .option('--json', 'print JSON')
    .action(async (flags: Flags) => {
      const inspection = await inspect(flags.data)
      const { passive, active } = pairIn(inspection)
      const { id } = passive
      await requireUnreachable(active)
      if (inspection.isHeld)
        throw new Error(`${id} is running: stop it, then promote it. Nothing was changed`)
      const cluster = flags.newCluster ?? nextName(inspection.cluster ?? 'rxraft')
      const address = formatMemberAddresses(passive)
      const result = await keepingOwner(flags.data, () =>
        recoverCluster(flags.data, {
          cluster,
          id,
          address,
          dryRun: !flags.unsafe,
        }),
      )
      const risk = `${active.id} cannot be reached. If it has writes after entry ${result.last.index}, ${id} lacks them`
      if (!flags.unsafe)
        throw new Error(`${risk}. Nothing was changed: add --unsafe to go on without them`)
      print(io, flags, result, () =>
        [
          `${risk}.`,
          `Done: ${id} alone is cluster "${cluster}". The old files are in ${result.backup}`,
          'Start it without --join and --learner, and with:',
          `  --cluster ${shellWord(cluster)} --member ${shellWord(`${id}=${displayMemberAddresses(passive)}`)}`,
          `Never start ${active.id} on its old directory: it would accept writes of its own.`,
        ].join('\n'),
      )
    })
}

/** Finds the server of the directory, and the other one. */
function pairIn({
  directory,
  logId,
  members,
  identity,
}: Inspection): Record<'passive' | 'active', Member> {
  if (logId === undefined) throw new Error(`${directory} holds no log`)
  const refusal = (reason: string): Error =>
    new Error(`${reason}. Nothing was changed: after a lost majority, use 'rxraft recover'`)
  const ids = members === undefined ? [] : listedMembers(members).map(({ id }) => id)
  // Directories of version 0.1 do not name their server.
  const own = identity?.server ?? members?.learners[0] ?? ''
  if (members === undefined || ids.length !== 2 || !ids.includes(own)) {
    throw refusal(
      `${directory} is not that of one of two servers: its log names ${ids.join(', ') || 'none'}`,
    )
  }
  const other = ids.find((id) => id !== own)!
  if (members.witnesses.includes(own)) throw new Error(`${own} is a witness, and has no data`)
  if (members.learners.includes(other))
    throw new Error(`${own} is the active server: just start it`)
  const memberOf = (id: NodeId): Member => {
    const addresses = memberAddressesOf(members, id)
    if (addresses === undefined) throw refusal(`the log has no address of ${id}`)
    return { id, ...addresses }
  }
  return { passive: memberOf(own), active: memberOf(other) }
}

/** An open port is enough: a server that is paused, or refuses this host, can still accept writes. */
async function requireUnreachable(active: Member): Promise<void> {
  const sockets = socketsOf(active)
  const open = sockets[(await Promise.all(sockets.map(isOpen))).indexOf(true)]
  if (open === undefined) return
  throw new Error(
    `the active server ${active.id} can be reached at ${formatAddress(open)}. Nothing was changed: ` +
      "to switch without loss, use 'rxraft members promote', then 'rxraft members remove'",
  )
}

const isOpen = (address: Address): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect({ ...address, timeout: CONNECT_TIMEOUT })
    for (const event of ['connect', 'timeout', 'error']) {
      socket.once(event, () => {
        socket.destroy()
        resolve(event === 'connect')
      })
    }
  })

/** With a dot, because `shop-2` may well be another cluster next to `shop-1`. */
function nextName(cluster: string): string {
  const [, name = cluster, number = 1] = /^(.*)\.(\d{1,9})$/.exec(cluster) ?? []
  return `${name}.${Number(number) + 1}`
}
