import {
  asyncScheduler,
  noop,
  ReplaySubject,
  startWith,
  switchMap,
  take,
  tap,
  type Observable,
  type SchedulerLike,
} from 'rxjs'
import type { NodeId, Transport } from 'rxraft'
import { ownWrapper } from 'rxraft/internal'
import type { SharedDirectory } from 'rxraft/storage/file'
import { discovery, polled } from '../discovery.ts'
import { overTcp, type Network, type NetworkOptions } from '../network.ts'
import type { Saved } from '../rules/profile.ts'

const HOST = '127.0.0.1'

/** Rule 25: TLS on a port that the system chooses. `addressesFor` gets that port, and lists all processes. */
export function loopbackNetwork(
  options: NetworkOptions,
  id: NodeId,
  secret: string,
  addressesFor: (port: number | undefined) => Observable<readonly string[]>,
): Network {
  const { tls, scheduler = asyncScheduler } = options
  const protectedOptions = tls === undefined ? { ...options, secret } : options
  const { probe, createTransport } = overTcp(protectedOptions, id, `${HOST}:0`, undefined)
  const port$ = new ReplaySubject<number>(1)
  const notingPort =
    (inner: Transport): Transport =>
    (outbound) =>
      inner(outbound).pipe(
        tap((it) => {
          if ('code' in it && it.code === 'listening') port$.next(Number(/\d+$/.exec(it.message)))
        }),
      )
  // A damaged replica asks the others before it has a port.
  const addresses$ = port$.pipe(take(1), startWith(undefined), switchMap(addressesFor))
  return {
    address: undefined,
    lookups$: discovery(addresses$, undefined, scheduler).lookups$,
    probe,
    createTransport: (answer) => ownWrapper(createTransport(answer), notingPort),
  }
}

/** Lists the addresses in the directory, and keeps that of this process and its secret there. */
export function addressesIn(
  shared: SharedDirectory<Saved>,
  place: number,
  port: number | undefined,
  scheduler: SchedulerLike = asyncScheduler,
): Observable<string[]> {
  const own = port === undefined ? [] : [port]
  const list = async (): Promise<string[]> => {
    await shared.keepSecret()
    const announced = await shared.ports()
    if (port !== undefined && !announced.some((it) => it.place === place && it.port === port))
      await shared.announce(place, port)
    const others = announced.filter((it) => it.place !== place).map((it) => it.port)
    return [...own, ...others].map((it) => `${HOST}:${it}`)
  }
  const withdraw = () => port !== undefined && void shared.withdraw(place, port).catch(noop)
  return polled(list, scheduler).pipe(tap({ unsubscribe: withdraw }))
}
