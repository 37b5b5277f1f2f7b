import { Option, type Command } from 'commander'
import type { JobState, Overview, StoredSchedule } from 'rxraft/coordination'
import {
  extraJobColumns,
  extraQueueColumns,
  JOB_COLUMNS,
  JOB_STATES,
  LOCK_COLUMNS,
  QUEUE_COLUMNS,
  scheduleColumns,
  SHOWN_STATES,
  storedScheduleColumns,
  type Column,
  type JobList,
  type ScheduleList,
} from '../../extensions/admin/coordination/columns.ts'
import { jsonIn, type HttpRequest } from '../../extensions/admin/httpClient/httpRequest.ts'
import {
  clientCommand,
  integerOption,
  print,
  request,
  type ClientCommandOptions,
} from '../cliClient.ts'
import type { Io } from '../io.ts'
import { parseInteger, parseWith } from '../optionParsers.ts'
import { printable, shellWord } from '../../extensions/admin/printable.ts'

/** Adds the commands that show what programs do with `rxraft/coordination`. */
export function addCoordinationCommands(program: Command, io: Io): void {
  const addTable = <K extends keyof Overview>(
    name: K,
    description: string,
    columnsOf: (rows: Overview[K]) => readonly Column<Overview[K][number]>[],
  ) =>
    clientCommand(program, name, description)
      .option('--prefix <prefix>', 'only names with this prefix', '')
      .action(async (flags: ClientCommandOptions & { readonly prefix: string }) => {
        const overview = await ask<Overview>(
          'GET',
          '/coordination',
          { prefix: flags.prefix },
          flags,
        )
        print(io, flags, overview[name], (rows) => formatTable(columnsOf(rows), rows))
      })
  addTable('queues', 'list queues with the counts of their jobs', (queues) => [
    ...QUEUE_COLUMNS,
    ...extraQueueColumns(queues),
  ])
  const jobs = program.command('jobs').description('list, retry and remove the jobs of a queue')
  addList(jobs, io)
  addChanges(jobs, io)
  addBulkChanges(jobs, io)
  const schedules = program.command('schedules').description('list, run and delete schedules')
  addScheduleList(schedules, io)
  addScheduleChanges(schedules, io)
  addTable('locks', 'list locks and leaders with their holders', () => LOCK_COLUMNS)
}

interface ListFlags extends ClientCommandOptions {
  readonly state?: JobState
  readonly limit: number
  readonly offset: number
}

function addList(jobs: Command, io: Io): void {
  clientCommand(jobs, 'list <queue>', 'list the running and the failed jobs')
    .addOption(new Option('--state <state>', 'list these jobs instead').choices(JOB_STATES))
    .addOption(integerOption('--limit <n>', 'most jobs of each state, up to 10000').default(100))
    .addOption(integerOption('--offset <n>', 'leave out the first jobs of each state').default(0))
    .action(async (queue: string, flags: ListFlags) => {
      const states = flags.state === undefined ? SHOWN_STATES : [flags.state]
      const page = { limit: String(flags.limit), offset: String(flags.offset) }
      const lists = await Promise.all(
        states.map((state) => ask<JobList>('GET', '/jobs', { queue, state, ...page }, flags)),
      )
      const all = lists.flatMap((list) => list.jobs)
      print(io, flags, all, () => formatTable([...JOB_COLUMNS, ...extraJobColumns(all)], all))
      if (lists.some(({ more }) => more))
        io.err('there are more jobs: a list ends at --limit, or at 1 MiB. Go on with --offset\n')
    })
}

const CHANGES = [
  {
    name: 'retry',
    description: 'let failed jobs run again',
    method: 'POST',
    path: '/jobs/retry',
    effect: 'waits again',
  },
  {
    name: 'remove',
    description: 'remove jobs, and cancel running ones',
    method: 'DELETE',
    path: '/jobs',
    effect: 'is removed',
  },
] as const

function addChanges(jobs: Command, io: Io): void {
  const collect = (text: string, ids: readonly number[] = []) => [
    ...ids,
    parseWith(parseInteger)(text),
  ]
  for (const { name, description, method, path, effect } of CHANGES) {
    clientCommand(jobs, `${name} <queue>`, description)
      .argument('<ids...>', 'ids of jobs', collect)
      .action(async (queue: string, ids: readonly number[], flags: ClientCommandOptions) => {
        for (const id of ids) {
          const result = await ask(method, path, { queue, id: String(id) }, flags)
          print(io, flags, result, () => `job ${id} ${effect}`)
        }
      })
  }
}

function addBulkChanges(jobs: Command, io: Io): void {
  const change =
    (path: string, effect: string) =>
    async (queue: string, flags: ClientCommandOptions & { readonly state?: JobState }) => {
      const params = { queue, ...(flags.state && { state: flags.state }) }
      const result = await ask<{ count: number }>('POST', path, params, flags)
      print(io, flags, result, ({ count }) => `${effect} ${count} ${count === 1 ? 'job' : 'jobs'}`)
    }
  clientCommand(jobs, 'retry-all <queue>', 'let all failed jobs run again').action(
    change('/jobs/retry-all', 'retried'),
  )
  clientCommand(jobs, 'remove-all <queue>', 'remove all jobs in a state')
    .addOption(
      new Option('--state <state>', 'the jobs to remove').choices(JOB_STATES).makeOptionMandatory(),
    )
    .action(change('/jobs/remove-all', 'removed'))
}

interface ScheduleFlags extends ClientCommandOptions {
  readonly prefix: string
  readonly after: string
  readonly limit: number
}

type QueuedSchedule = StoredSchedule & { readonly queue: string }

/** The cron jobs, and the first stored schedules of all queues. */
async function listAllSchedules(io: Io, flags: ScheduleFlags): Promise<void> {
  const { queues, schedules } = await ask<Overview>(
    'GET',
    '/coordination',
    { prefix: flags.prefix },
    flags,
  )
  const stored: QueuedSchedule[] = []
  for (const { name: queue } of queues.filter((it) => it.schedules)) {
    if (stored.length >= flags.limit) break
    const params = { queue, limit: String(flags.limit - stored.length) }
    const list = await ask<ScheduleList>('GET', '/schedules', params, flags)
    stored.push(...list.schedules.map((schedule) => ({ queue, ...schedule })))
  }
  const columns: Column<QueuedSchedule>[] = [
    ['Queue', ({ queue }) => queue],
    ...storedScheduleColumns(stored),
  ]
  const tables = [
    ...(schedules.length > 0 || stored.length === 0
      ? [formatTable(scheduleColumns(schedules), schedules)]
      : []),
    ...(stored.length > 0 ? [formatTable(columns, stored)] : []),
  ]
  print(io, flags, [...schedules, ...stored], () => tables.join('\n\n'))
  const left = queues.reduce((sum, queue) => sum + (queue.schedules ?? 0), 0) - stored.length
  if (left > 0)
    io.err(
      `stored schedules that are not shown: ${left}. See rxraft queues, and rxraft schedules list QUEUE\n`,
    )
}

function addScheduleList(schedules: Command, io: Io): void {
  const listStored = async (queue: string, flags: ScheduleFlags) => {
    const params = { queue, after: flags.after, limit: String(flags.limit) }
    const list = await ask<ScheduleList>('GET', '/schedules', params, flags)
    print(io, flags, list.schedules, (rows) => formatTable(storedScheduleColumns(rows), rows))
    if (list.more)
      io.err(
        `there are more schedules: go on with --after=${shellWord(list.schedules.at(-1)!.name)}\n`,
      )
  }
  const description = 'list cron jobs and stored schedules, or those of a queue; the default'
  clientCommand(schedules, 'list [queue]', description, { isDefault: true })
    .option('--prefix <prefix>', 'without a queue: only cron jobs and queues with this prefix', '')
    .option('--after <name>', 'with a queue: only names after this one', '')
    .addOption(integerOption('--limit <n>', 'most stored schedules, up to 10000').default(100))
    .action((queue: string | undefined, flags: ScheduleFlags, command: Command) => {
      for (const flag of queue === undefined ? ['after'] : ['prefix']) {
        if (command.getOptionValueSource(flag) === 'cli')
          command.error(
            `error: --${flag} works only ${queue === undefined ? 'with' : 'without'} a queue`,
          )
      }
      return queue === undefined ? listAllSchedules(io, flags) : listStored(queue, flags)
    })
}

function addScheduleChanges(schedules: Command, io: Io): void {
  clientCommand(schedules, 'run <queue> <name>', 'add the job of a stored schedule now').action(
    async (queue: string, name: string, flags: ClientCommandOptions) => {
      const result = await ask<{ id: number }>('POST', '/schedules/run', { queue, name }, flags)
      print(io, flags, result, ({ id }) => `schedule ${printable(name)} has job ${id}`)
    },
  )
  clientCommand(
    schedules,
    'delete <queue> <name>',
    'delete a stored schedule; its jobs stay',
  ).action(async (queue: string, name: string, flags: ClientCommandOptions) => {
    const result = await ask('DELETE', '/schedules', { queue, name }, flags)
    print(io, flags, result, () => `schedule ${printable(name)} is deleted`)
  })
}

async function ask<T>(
  method: HttpRequest['method'],
  path: string,
  params: Record<string, string>,
  flags: ClientCommandOptions,
): Promise<T> {
  return jsonIn<T>(
    await request({ method, path: `${path}?${new URLSearchParams(params).toString()}` }, flags),
  )
}

export function formatTable<T>(columns: readonly Column<T>[], rows: readonly T[]): string {
  const now = Date.now()
  const padded = columns.map(([heading, cell]) => {
    const texts = [heading, ...rows.map((row) => printable(cell(row, now)))]
    const width = texts.reduce((most, { length }) => Math.max(most, length), 0)
    return texts.map((text) => text.padEnd(width + 2))
  })
  const lineAt = (i: number): string => padded.map((texts) => texts[i]).join('')
  return padded[0]!.map((_, i) => lineAt(i).trimEnd()).join('\n')
}
