import {
  BehaviorSubject,
  catchError,
  combineLatest,
  concat,
  concatMap,
  defer,
  EMPTY,
  filter,
  ignoreElements,
  map,
  NEVER,
  Observable,
  switchMap,
  take,
  tap,
} from 'rxjs'
import { ConfigError, type NodeId, type Notice } from 'rxraft'
import { checkReplicaOptions, replica, type ReplicaNode, type Waiting } from 'rxraft/replica'
import { waitForDirectory } from 'rxraft/storage/file'
import {
  formatAddress,
  formatMemberAddresses,
  memberAddressesOf,
  parseAddress,
  type Address,
} from '../../extensions/admin/addresses.ts'
import { peersOfContacts } from './membership/findCluster.ts'
import type { JoinOptions } from './membership/join.ts'
import { isLoopback, isWildcard, socketsOf } from './membership/ownAddresses.ts'
import { gracefulShutdown } from './membership/shutdown.ts'
import { logLine, type LogLine } from '../../extensions/admin/monitoring/logLine.ts'
import { inFlags } from '../flags.ts'
import type { ReplicaSettings, ServeOptions } from '../serveOptions.ts'
import type { Command, Query, QueryResult, Result } from '../store/types.ts'
import { engineOptions, fileOptions, type Launch, type NodeParts } from './launch.ts'

type StoreReplica = ReplicaNode<Command, Result, Query, QueryResult>

/** Runs a server with `replica()`. It takes a new id with each new directory. */
export const asReplica =
  (options: ServeOptions, settings: ReplicaSettings): Launch =>
  (...args) =>
    launch(
      options,
      settings,
      undefined,
    )(...args).pipe(
      catchError((error: unknown) => {
        // Version 0.1 did not write the id into the directory.
        const lacksId = error instanceof ConfigError && error.option === 'id'
        if (!lacksId || settings.id === undefined) throw error
        return launch(options, settings, settings.id)(...args)
      }),
    )

/** `--join` is one more source of addresses, for a replica that keeps its id and never bootstraps. */
export function asJoiningReplica(options: ServeOptions, joining: JoinOptions): Launch {
  const isUsable = !socketsOf(joining).some(({ host }) => isWildcard(host))
  const settings = {
    discover: peersOfContacts(joining),
    bootstrap: false,
    ...(isUsable && { advertise: joining }),
  } as const
  return launch(options, settings, options.id)
}

/** Throws `ConfigError`. */
export const checkReplica = (options: ServeOptions, settings: ReplicaSettings): void =>
  checkReplicaOptions(toReplicaOptions(options, settings))

const launch =
  (options: ServeOptions, settings: ReplicaSettings, id: NodeId | undefined): Launch =>
  (parts, beforeStart) =>
    new Observable((subscriber) => {
      let isAttached = false
      // Later notices come from the node.
      const log = (notice: Notice): void => {
        if (!isAttached) subscriber.next(logLine(notice.code, inFlags(notice.message)))
      }
      const attach = (node: StoreReplica): void => {
        if (subscriber.closed) throw new Error('the server was stopped before its start')
        isAttached = true
        const isStopping$ = new BehaviorSubject(false)
        beforeStart({
          ...node,
          waiting$: node.waiting$.pipe(map(waitingInFlags)),
          isReady$: combineLatest([node.isReady$, isStopping$], (is, stops) => is && !stops),
        })
        const left$ = (options.stop$ ?? NEVER).pipe(
          take(1),
          tap(() => isStopping$.next(true)),
          switchMap(() => leave(node, options)),
        )
        subscriber.add(
          unusableAddress(node).subscribe({
            next: (line) => subscriber.next(line),
            error: () => undefined,
          }),
        )
        left$.subscribe(subscriber)
      }
      // A server does not wait for its directory: it could not react to a signal meanwhile.
      waitForDirectory(options.data, { timeout: 0 })
        .then(() =>
          replica({ ...toReplicaOptions(options, settings, parts), id, log, beforeStart: attach }),
        )
        .then(
          (node) => subscriber.add(node.connect()),
          (error: unknown) => subscriber.error(error),
        )
    })

/** A stopping node refuses requests, also forwarded ones. So the transfer and the snapshot come first. */
const leave = (node: StoreReplica, options: ServeOptions): Observable<LogLine> =>
  concat(gracefulShutdown(node), defer(() => node.leave(options.leave)).pipe(ignoreElements()))

/** The other servers pass requests on to the leader's HTTP port. */
const unusableAddress = ({ id, members$ }: StoreReplica): Observable<LogLine> =>
  members$.pipe(
    concatMap((members) => {
      const own = memberAddressesOf(members, id)
      return own === undefined ? EMPTY : [socketsOf(own)]
    }),
    filter(([peer, http]) => isLoopback(http.host) && !isLoopback(peer.host)),
    take(1),
    map(([, http]) =>
      logLine(
        'address-unusable',
        `other machines cannot pass requests on to ${formatAddress(http)}: let --http listen on 0.0.0.0, or give --advertise`,
      ),
    ),
  )

const waitingInFlags = (waiting: Waiting | undefined): Waiting | undefined =>
  waiting && { ...waiting, message: inFlags(waiting.message), remedy: inFlags(waiting.remedy) }

function toReplicaOptions(options: ServeOptions, settings: ReplicaSettings, parts?: NodeParts) {
  const { id: name, data: directory, cluster, listen, secret, tls } = options
  const { advertise } = settings
  return {
    ...engineOptions(options, parts),
    ...settings,
    name,
    directory,
    cluster,
    listen,
    secret,
    tls,
    advertise: advertise
      ? formatMemberAddresses(advertise)
      : (peer: string) => addressesAt(peer, options),
    file: fileOptions(options, parts),
    tcp: parts?.limits.sizes.tcp ?? {},
  }
}

/** A port that listens on all interfaces is reached at the same host as the port for peers. */
function addressesAt(peer: string, { http, httpTls, clients }: ServeOptions): string {
  const reached = ({ host, port }: Address): string =>
    formatAddress({ host: isWildcard(host) ? parseAddress(peer).host : host, port })
  return formatMemberAddresses({
    peer,
    http: `${httpTls ? 'https' : 'http'}://${reached(http)}`,
    ...(clients && { clients: reached(clients) }),
  })
}
