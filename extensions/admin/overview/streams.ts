import type { Observable, Subscription } from 'rxjs'
import type { CredentialSource } from '../access/credentials.ts'
import { gather } from './gather.ts'
import type { Message } from './overview.ts'
import { Recording, type RecordingOptions } from './recording.ts'
import type { Report } from './report.ts'
import type { OpenTunnel } from '../tunnel/tunnels.ts'

export interface OverviewStreams {
  /** What this server reports about itself. */
  readonly own$: Observable<Report>
  /** The reports of all servers. They are asked only while somebody subscribes. */
  readonly all$: Observable<Message>
}

/** Records this server, and gathers the reports of the others. */
export function createOverview(
  options: RecordingOptions,
  credentials: CredentialSource = {},
  tunnelTo?: OpenTunnel,
): OverviewStreams & { readonly start: () => Subscription } {
  const { node } = options
  const recording = new Recording(options)
  const own$ = recording.reports$
  return {
    own$,
    all$: gather({ node, own$, credentials, tunnelTo }),
    start: () => recording.start(),
  }
}
