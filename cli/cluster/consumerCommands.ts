import type { Command } from 'commander'
import type { ConsumerStatus } from 'rxraft'
import type { Column } from '../../extensions/admin/coordination/columns.ts'
import { HttpError, jsonIn } from '../../extensions/admin/httpClient/httpRequest.ts'
import { whyBlocked } from '../../extensions/admin/overview/view/consumers.ts'
import { clientCommand, print, request, type ClientCommandOptions } from '../cliClient.ts'
import type { Io } from '../io.ts'
import { parseInteger, parseWith } from '../optionParsers.ts'
import { formatTable } from './coordinationCommands.ts'

/** Adds the commands that show the consumers of an application, and let a blocked one go on. */
export function addConsumerCommands(program: Command, io: Io): void {
  const consumers = program
    .command('consumers')
    .description('list the consumers of an application, and retry or skip a commit')
  const resume = async (path: string, sent: object, flags: ClientCommandOptions) =>
    print(io, flags, await ask<ConsumerStatus>(path, flags, sent), formatConsumer)
  clientCommand(consumers, 'list', 'list the consumers with their position and lag; the default', {
    isDefault: true,
  }).action(async (flags: ClientCommandOptions) => {
    const all = await ask<{ readonly consumers: ConsumerStatus[] }>('/consumers', flags)
    print(io, flags, all.consumers, formatConsumers)
  })
  clientCommand(consumers, 'retry <name>', 'let a paused consumer handle its commit again').action(
    (name: string, flags: ClientCommandOptions) => resume('/consumers/retry', { name }, flags),
  )
  clientCommand(consumers, 'skip <name>', 'give up the commits of a consumer up to an entry')
    .argument('<index>', 'the last entry to give up', parseWith(parseInteger))
    .option('--force', 'also give up commits after the one that blocks it')
    .action((name: string, index: number, flags: ClientCommandOptions & { force?: true }) =>
      resume('/consumers/skip', { name, index, force: flags.force }, flags),
    )
}

async function ask<T>(path: string, flags: ClientCommandOptions, sent?: object): Promise<T> {
  const body = sent && Buffer.from(JSON.stringify(sent))
  try {
    return jsonIn<T>(
      await request(body ? { method: 'POST', path, body } : { method: 'GET', path }, flags),
    )
  } catch (cause) {
    if (!(cause instanceof HttpError && cause.code === 'unknown-path')) throw cause
    throw new Error('the server or its leader is too old for this command: upgrade it', { cause })
  }
}

const COLUMNS: readonly Column<ConsumerStatus>[] = [
  ['Consumer', ({ name }) => name],
  ['State', ({ state }) => state],
  ['Position', ({ position }) => String(position)],
  ['Lag', ({ lag }) => String(lag)],
]

const formatConsumers = (all: readonly ConsumerStatus[]): string =>
  [
    formatTable(COLUMNS, all),
    ...all.filter(({ state }) => state !== 'running').map(formatConsumer),
  ].join('\n\n')

function formatConsumer(consumer: ConsumerStatus): string {
  const { name, position } = consumer
  if (consumer.state === 'running') return `${name} goes on after entry ${position}`
  const remedy =
    consumer.state === 'paused'
      ? `Correct the handler, then run: rxraft consumers retry ${name}`
      : 'If another server has them, run: rxraft transfer ID'
  const skip = `Or skip for good: rxraft consumers skip ${name} ${consumer.blockedAt}`
  return [whyBlocked(consumer), remedy, skip].join('\n')
}
