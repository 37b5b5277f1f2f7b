import type { Command } from 'commander'
import type { Overview } from 'rxraft/coordination'
import { troubleWith } from '../../extensions/admin/coordination/trouble.ts'
import {
  clusterStatus,
  formatCluster,
  withRelayed,
  type ServerStatus,
} from '../../extensions/admin/httpClient/clusterStatus.ts'
import { jsonIn } from '../../extensions/admin/httpClient/httpRequest.ts'
import type { LimitUsage } from '../../extensions/admin/limitUsage.ts'
import { formatBytes } from '../../extensions/admin/overview/view/format.ts'
import { unreachable } from '../../extensions/admin/overview/view/health.ts'
import type { ClusterView, LevelView, Sentence } from '../../extensions/admin/overview/view.ts'
import { clientCommand, print, request, type ClientCommandOptions } from '../cliClient.ts'
import { claimsOf, currentView } from './clusterView.ts'
import { EXIT_FAILED, EXIT_OK, EXIT_OUTAGE, EXIT_WARNING, type Io } from '../io.ts'
import { printable } from '../../extensions/admin/printable.ts'
import { sentence, textOf } from '../terminal.ts'

interface StatusFlags extends ClientCommandOptions {
  readonly check?: true
}

const EXIT_CODES = { fine: EXIT_OK, warning: EXIT_WARNING, outage: EXIT_OUTAGE } as const

export function addStatusCommand(program: Command, io: Io, exit: (status: number) => void): void {
  clientCommand(program, 'status', 'print the health of the cluster, and the status of each server')
    .option('--check', 'exit with 4 if the cluster needs attention, with 5 if it refuses writes')
    .action(async (flags: StatusFlags) => {
      const given = await clusterStatus(flags.servers, flags.credentials)
      const servers = await withRelayed(given, flags.credentials)
      const table = (): string => servers.map(formatServer).join('\n')
      if (servers.every(({ status }) => status === undefined)) exit(EXIT_FAILED)
      if (flags.json && !flags.check) return print(io, flags, servers, table)

      const { health, level: rules } = await viewAt(servers, flags)
      const { level, headline, spareServers } = health ?? unreachable(undefined, 0)
      const detail = textOf(sentence(health?.detail ?? []))
      const sentences = `${detail}${rules ? ` The cluster has level ${rules.level}.` : ''}`
      const summary = `${`${headline}\n${printable(sentences.trimStart())}`.trimEnd()}\n\n`
      if (flags.check) {
        print(
          io,
          flags,
          { level, headline, detail, spareServers, servers },
          () => summary + table(),
        )
        if (!flags.json) adviseSeal(io, rules)
        return exit(health === undefined ? EXIT_FAILED : EXIT_CODES[level])
      }
      // Scripts rely on one line for each server, as in `rxraft status | grep leader`.
      const write = io.isTerminal ? io.out : io.err
      write(summary)
      print(io, flags, servers, table)
      adviseSeal(io, rules)
    })
}

/** On standard error, because scripts read the lines of standard output by their place. */
function adviseSeal(io: Io, rules: LevelView | undefined): void {
  if (rules?.seal === undefined) return
  const { text, level, isAutomatic, waitsFor } = rules.seal
  const when = waitsFor.length > 0 ? 'After that upgrade, run' : 'Once you will not roll back, run'
  const step = isAutomatic ? '' : `\n${when}: rxraft seal --to ${level}`
  io.err(`\n${printable(`${textOf(sentence(text))}${step}`, '\n')}\n`)
}

/** Empty if no server answers. */
async function viewAt(
  all: readonly ServerStatus[],
  flags: ClientCommandOptions,
): Promise<Partial<Pick<ClusterView, 'health' | 'level'>>> {
  const servers = all.flatMap(({ server, status }) => (status === undefined ? [] : [server]))
  if (servers.length === 0) return {}
  const view = await currentView({ ...flags, servers }, claimsOf(all)).catch(() => undefined)
  if (view === undefined) return {}
  const { health } = view
  // The view is up to a second old, and must not advise a seal that has just been set.
  const newest = Math.max(...all.map(({ status }) => status?.level ?? -1))
  const level = newest > (view.level?.level ?? -1) ? { level: newest, seal: undefined } : view.level
  const trouble = health.level === 'outage' ? [] : await troubleWithJobs({ ...flags, servers })
  return { level, health: { ...health, detail: [...health.detail, ...trouble] } }
}

/** Nothing if the application has no jobs, or if no leader answers soon. */
async function troubleWithJobs(flags: ClientCommandOptions): Promise<Sentence> {
  const options = { ...flags, servers: flags.servers.slice(0, 1), retryFor: 0, timeout: 2_000 }
  const queues = await request({ method: 'GET', path: '/coordination' }, options)
    .then((response) => jsonIn<Partial<Overview>>(response).queues)
    .catch(() => undefined)
  const strong = troubleWith(queues ?? [], Date.now()).join(' ')
  return strong === '' ? [] : [' ', { strong }, ' Run rxraft queues.']
}

function formatServer({ server, status, error }: ServerStatus): string {
  if (status === undefined) return `${server}  ${error}`
  const { id, term, commitIndex, appliedIndex, lastIndex, members, difference, waiting } = status
  const isWitness = members.some((member) => member.id === id && member.role === 'witness')
  const role = isWitness ? 'witness' : status.role
  const doubt =
    status.isCaughtUp === false && !difference ? '; does not know yet what is committed' : ''
  const indexes = `applied ${appliedIndex}, committed ${commitIndex}, last ${lastIndex}`
  const why = [
    status.whyNoLeader,
    difference && `differs from ${difference.peers.join(', ')} at entry ${difference.index}`,
    waiting && `${waiting.message}: ${waiting.remedy}`,
  ]
    .map((reason) => (reason ? `; ${printable(reason)}` : ''))
    .join('')
  return `${server}  ${id} ${role} in term ${term}: ${indexes}${doubt}${why}${formatCluster(status)}${formatLimits(status.limits)}`
}

function formatLimits(limits: LimitUsage | undefined): string {
  const parts = (['memory', 'disk'] as const).flatMap((name) => {
    const usage = limits?.[name]
    if (!usage) return []
    const isHigh = name === 'memory' && limits.memory.isHigh
    const mark = usage.isFull ? ' (full)' : isHigh ? ' (high)' : ''
    return [`${name} ${formatBytes(usage.used)} of ${formatBytes(usage.limit)}${mark}`]
  })
  return parts.length === 0 ? '' : `; ${parts.join(', ')}`
}
