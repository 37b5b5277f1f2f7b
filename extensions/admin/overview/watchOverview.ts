import { defer, filter, map, retry, timer, type Observable } from 'rxjs'
import { foldMessage, NOTHING_KNOWN, type Message, type Overview } from './overview.ts'
import { failWhenSilent } from './silence.ts'

/** Opens `GET /overview` of a server. Emits `undefined` as a keep-alive. Errors when it ends. */
export type OpenOverview = (server: string) => Observable<Message | undefined>

/** Milliseconds before the next server is asked, once all have failed. */
const PAUSE = 500

/** Seconds that a server has at most to begin its stream. */
const MAX_START = 4

/**
 * Emits all that is known about the cluster, after each message. If a server fails, it continues at
 * the next one: first at those given here, then at all other members.
 */
export function watchOverview(
  servers: readonly string[],
  open: OpenOverview,
  othersIn = addressesIn,
): Observable<Overview> {
  return defer(() => {
    let overview = NOTHING_KNOWN
    let attempt = 0
    let failures = 0
    const all = () => [...new Set([...servers, ...othersIn(overview)])]
    return defer(() => open(all()[attempt++ % all().length]!)).pipe(
      // Each round in which all servers fail gives them longer: the network may be slow.
      failWhenSilent(() => Math.min(MAX_START, 1 + Math.floor(failures / all().length))),
      filter((message) => message !== undefined),
      retry({ delay: () => (++failures % all().length === 0 ? timer(PAUSE) : [0]) }),
      map((message) => {
        failures = 0
        return (overview = foldMessage(overview, { message, at: Date.now() }))
      }),
    )
  })
}

/** HTTP addresses of the members. */
export const addressesIn = ({ servers, by }: Overview): readonly string[] =>
  (servers[by]?.facts.members ?? []).flatMap(({ http }) => (http === undefined ? [] : [http]))
