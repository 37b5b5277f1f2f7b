import type { Command } from 'commander'
import { combineLatest, firstValueFrom, timer } from 'rxjs'
import { viewOf } from '../../extensions/admin/overview/viewOf.ts'
import { clientCommand, print, request, type ClientCommandOptions } from '../cliClient.ts'
import { currentView, watchClaims, watchCluster } from './clusterView.ts'
import type { Io } from '../io.ts'
import { textOf } from '../terminal.ts'
import { frameOf } from './top/frame.ts'
import { showFullScreen } from './top/screen.ts'
import { statusIn } from '../../extensions/admin/httpClient/clusterStatus.ts'

interface TopFlags extends ClientCommandOptions {
  readonly once?: true
}

const PRINTED = { columns: 80, rows: Infinity } as const

export function addTopCommand(program: Command, io: Io): void {
  clientCommand(program, 'top', 'show the cluster live, as the dashboard does; q quits')
    .option('--once', 'print it once, as into a pipe')
    .action(async (flags: TopFlags) => {
      // The view tries for ever, so report a wrong address or token first.
      statusIn(await request({ method: 'GET', path: '/status' }, flags))
      if (io.isTerminal && !flags.once && !flags.json) {
        const overview$ = combineLatest([watchCluster(flags), watchClaims(flags), timer(0, 1_000)])
        return showFullScreen(overview$, ([overview, claims], size) =>
          frameOf(viewOf(overview, Date.now(), claims), size),
        )
      }
      const claims = await firstValueFrom(watchClaims(flags))
      print(io, flags, await currentView(flags, claims), (view) =>
        frameOf(view, PRINTED)
          .map((line) => textOf(line).trimEnd())
          .join('\n'),
      )
    })
}
