import {
  exhaustMap,
  filter,
  firstValueFrom,
  map,
  throwError,
  timeout,
  timer,
  type Observable,
} from 'rxjs'
import type { Credentials } from '../../extensions/admin/access/credentials.ts'
import {
  clusterStatus,
  type ServerStatus,
} from '../../extensions/admin/httpClient/clusterStatus.ts'
import { eventsFrom } from '../../extensions/admin/overview/gather/reportsFrom.ts'
import type { Message, Overview } from '../../extensions/admin/overview/overview.ts'
import type { ClusterView } from '../../extensions/admin/overview/view.ts'
import type { Claim } from '../../extensions/admin/overview/view/clusters.ts'
import { viewOf } from '../../extensions/admin/overview/viewOf.ts'
import { watchOverview } from '../../extensions/admin/overview/watchOverview.ts'
import type { ClientCommandOptions } from '../cliClient.ts'

/** Milliseconds until every member must have reported, or must have been found silent. */
const FIRST_VIEW_TIMEOUT = 10_000

/** Emits all that is known about the cluster, and continues at another server if one fails. */
export const watchCluster = ({
  servers,
  credentials = {},
}: ClientCommandOptions): Observable<Overview> =>
  watchOverview(servers, (server) => messagesAt(server, credentials)).pipe(
    filter(isComplete),
    timeout({
      first: FIRST_VIEW_TIMEOUT,
      with: () => throwError(() => new Error(`no overview from ${servers.join(', ')}`)),
    }),
  )

/** Milliseconds between two comparisons of the given servers. */
const CLAIMS_INTERVAL = 5_000

/** The given servers may not know each other, so the overview of one does not show the others. */
export const watchClaims = ({ servers, credentials }: ClientCommandOptions): Observable<Claim[]> =>
  timer(0, CLAIMS_INTERVAL).pipe(
    exhaustMap(async () => claimsOf(await clusterStatus(servers, credentials))),
  )

export const claimsOf = (all: readonly ServerStatus[]): Claim[] =>
  all.flatMap(({ status }) => status ?? [])

/** The cluster as the dashboard shows it at this moment. */
export const currentView = async (
  options: ClientCommandOptions,
  claims: readonly Claim[],
): Promise<ClusterView> => viewOf(await firstValueFrom(watchCluster(options)), Date.now(), claims)

/** A member that was not asked yet would look as if it were down. */
export const isComplete = ({ by, servers }: Overview): boolean =>
  servers[by]?.facts.members?.every(({ id }) => Object.hasOwn(servers, id)) ?? false

const messagesAt = (server: string, credentials: Credentials): Observable<Message | undefined> =>
  eventsFrom(server, credentials, '/overview').pipe(
    map(({ data }) => (data === '' ? undefined : (JSON.parse(data) as Message))),
  )
