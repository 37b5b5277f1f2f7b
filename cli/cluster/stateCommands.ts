import type { Command } from 'commander'
import type { Verification } from 'rxraft'
import { jsonIn } from '../../extensions/admin/httpClient/httpRequest.ts'
import { printable } from '../../extensions/admin/printable.ts'
import {
  clientCommand,
  integerOption,
  print,
  request,
  type ClientCommandOptions,
} from '../cliClient.ts'
import { EXIT_FAILED, type Io } from '../io.ts'

/** Seconds that a server has to fetch or migrate a state. */
const STATE_SECONDS = 600

/** Adds the commands that compare, repair and upgrade the states of the servers. */
export function addStateCommands(program: Command, io: Io, exit: (status: number) => void): void {
  clientCommand(
    program,
    'compare',
    "check that all running servers have the same state, as node.verify() does; exit with 1 if not. For damaged files, use 'verify'",
  )
    .addOption(integerOption('--seconds <number>', 'how long to wait for all servers').default(30))
    .action(async ({ seconds, ...flags }: ClientCommandOptions & { readonly seconds: number }) => {
      const result = await post<Verification>('/compare', { seconds }, flags, seconds)
      print(io, flags, result, formatComparison)
      if (!result.isEqual) exit(EXIT_FAILED)
    })
  clientCommand(
    program,
    'repair <id>',
    'discard the state of a server, and give it that of another',
  )
    .requiredOption('--from <id>', 'the server whose state is right')
    .action(
      async (
        server: string,
        { from, ...flags }: ClientCommandOptions & { readonly from: string },
      ) => {
        const result = await post<{ readonly index: number }>(
          '/repair',
          { server, from },
          flags,
          STATE_SECONDS,
        )
        print(
          io,
          flags,
          result,
          ({ index }) => `${server} has the state of ${from} at index ${index}`,
        )
      },
    )
  clientCommand(
    program,
    'upgrade',
    "switch all servers to a new version of an application's machine",
  )
    .addOption(
      integerOption(
        '--to <version>',
        'the version; by default the highest that the asked server has',
      ),
    )
    .action(async ({ to, ...flags }: ClientCommandOptions & { readonly to?: number }) => {
      const result = await post<{ readonly version: number }>(
        '/upgrade',
        { version: to },
        flags,
        STATE_SECONDS,
      )
      print(io, flags, result, ({ version }) => `version ${version} is in force`)
    })
}

async function post<T>(
  path: string,
  sent: object,
  flags: ClientCommandOptions,
  seconds: number,
): Promise<T> {
  const body = Buffer.from(JSON.stringify(sent))
  return jsonIn<T>(
    await request({ method: 'POST', path, body }, { ...flags, timeout: 1_000 * (seconds + 10) }),
  )
}

function formatComparison({ index, groups, missing }: Verification): string {
  const list = (ids: readonly string[]): string => printable(ids.join(', '))
  return [
    ...groups.map(
      (ids, i) =>
        `${groups.length === 1 ? 'equal' : `state ${i + 1}`} at index ${index}: ${list(ids)}`,
    ),
    ...(missing.length > 0 ? [`not compared: ${list(missing)}`] : []),
    ...(groups.length > 1
      ? ['The states differ. Choose the right one, then run: rxraft repair ID --from ID']
      : []),
  ].join('\n')
}
