import { Option, type Command } from 'commander'
import { ConfigError } from 'rxraft'
import { inspect, recoverCluster, type RecoverClusterResult } from 'rxraft/storage/file'
import {
  formatMemberAddresses,
  parseMember,
  type Member,
} from '../../extensions/admin/addresses.ts'
import { parseWith } from '../optionParsers.ts'
import { keepingOwner } from './owner.ts'
import type { Io } from '../io.ts'
import { describeShortfall } from './shortfall.ts'

interface Flags {
  readonly data: string
  readonly unsafeNewCluster: string
  readonly member?: Member
  readonly yes?: true
  readonly json?: true
}

export function addRecoverCommand(program: Command, io: Io): void {
  const command = program
    .command('recover')
    .description(
      'make a new cluster from one surviving server after a majority is lost; may lose writes',
    )
    .requiredOption('--data <directory>', 'directory of the surviving server')
    .requiredOption('--unsafe-new-cluster <name>', 'name of the new cluster')
    .addOption(
      new Option(
        '--member <member>',
        'the surviving server: ID=HOST:PORT,http://HOST:PORT; default: the id in its directory, and the addresses of its next start',
      ).argParser(parseWith(parseMember)),
    )
    .option('--yes', 'do it; without this option, only print what would happen')
    .option('--json', 'print JSON')
  command.action(async ({ data, unsafeNewCluster, member, yes, json }: Flags) => {
    const id =
      member?.id ??
      (await inspect(data)).identity?.server ??
      command.error(`error: option '--member' is missing, because ${data} names no server`)
    const result = await keepingOwner(data, () =>
      recoverCluster(data, {
        cluster: unsafeNewCluster,
        id,
        ...(member && { address: formatMemberAddresses(member) }),
        dryRun: yes !== true,
      }),
    ).catch((error: unknown) => {
      if (!(error instanceof ConfigError) || error.option !== 'cluster') throw error
      return command.error(`error: option '--unsafe-new-cluster' is invalid: ${error.message}`)
    })
    if (json) io.out(`${JSON.stringify(result)}\n`)
    else for (const line of lines(result, id)) io.out(`${line}\n`)
  })
}

/** Explains the risks, and what was or would be done. */
function lines(result: RecoverClusterResult, id: string): string[] {
  const { directory, from, cluster, last, snapshotIndex, oldTerm, backup } = result
  const { term, index, identity = '', shortfall } = result
  const old = from === undefined ? 'a cluster without a name' : `cluster "${from}"`
  const unsure = snapshotIndex === 0 ? 'any of them' : `those after ${snapshotIndex}`
  const risks = [
    `${directory} belongs to ${old}, in term ${oldTerm}; its last entry is ${last.index}, of term ${last.term}`,
    ...(shortfall ? [`It ${describeShortfall(shortfall)}.`] : []),
    'Writes may be lost: those that only the lost servers had. This server cannot tell whether there are any.',
    `  Entries after ${last.index} are gone, even if their clients got a success.`,
    `Unconfirmed writes may appear: all entries here are kept. Nobody knows whether ${unsure} were committed,`,
    '  so a write whose client got no response may take effect now.',
    `Stop all servers of the old cluster. "${cluster}" refuses those that come back,`,
    '  but a majority of them would continue without this server. Recover one server only; the others join it under new ids.',
  ]
  if (backup === undefined) {
    return [...risks, `Nothing was changed. With --yes, ${id} alone becomes cluster "${cluster}".`]
  }
  return [
    ...risks,
    `Done: ${id} alone is cluster "${cluster}" ${identity.slice(0, 8)}… from term ${term} on. Its log continues at entry ${index}:`,
    '  versions and event ids of the old cluster are not valid for new writes. Start watches anew.',
    `The old files are in ${backup}`,
    `Start it with --cluster ${cluster}, then let the other servers join it.`,
  ]
}
