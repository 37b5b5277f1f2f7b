import type { Command } from 'commander'
import type { Sealed } from '../../extensions/admin/http/sealRoute.ts'
import { HttpError, jsonIn } from '../../extensions/admin/httpClient/httpRequest.ts'
import { requestWithRetry } from '../../extensions/admin/httpClient/requestWithRetry.ts'
import { formatCorrections } from '../../extensions/admin/overview/view/level.ts'
import { clientCommand, integerOption, print, type ClientCommandOptions } from '../cliClient.ts'
import type { Io } from '../io.ts'

/** Milliseconds for a read, the answers of the members and the entry. */
const TIMEOUT = 30_000

export function addSealCommand(program: Command, io: Io): void {
  clientCommand(
    program,
    'seal',
    'switch an upgraded cluster to the rules of this release; older releases can never run in it again',
  )
    .addOption(
      integerOption('--to <level>', 'the level; by default the highest that the asked server has'),
    )
    .action(async ({ to, ...flags }: ClientCommandOptions & { readonly to?: number }) => {
      print(io, flags, await seal(to, flags), formatSealed)
    })
}

async function seal(level: number | undefined, flags: ClientCommandOptions): Promise<Sealed> {
  const body = Buffer.from(JSON.stringify({ level }))
  const response = await requestWithRetry(
    { method: 'POST', path: '/seal', body, isRepeatable: true },
    { ...flags, timeout: TIMEOUT },
  )
  if (response.status < 400) return jsonIn<Sealed>(response)
  throw new HttpError(response)
}

function formatSealed({ level, before, keepsOut, corrections }: Sealed): string {
  const releases = keepsOut === undefined ? 'older releases' : `rxraft ${keepsOut} and earlier`
  return [
    level === before
      ? `the cluster has level ${level} already`
      : `sealed the cluster at level ${level}, from level ${before}`,
    `${releases} can never run in it again`,
    ...(corrections.length > 0 ? [`corrected: ${formatCorrections(corrections)}`] : []),
  ].join('\n')
}
