/** The process of all pages. Each has a client and a connection of its own. */
import { BehaviorSubject, retry, switchMap } from 'rxjs'
import { connect } from 'rxraft/client'
import { io } from 'socket.io-client'
import { WebSocket } from 'ws'
import { answerCalls } from '../../rig/calls.ts'
import { cpuMs, now, range, type List, type System, type Write } from './lists.ts'

const OPENING_AT_ONCE = 50

/** Opens a page. Returns the function that makes it watch the list of another user. */
type Open = (url: string, user: number, show: (list: List) => void) => (user: number) => void

const OPEN: Record<System, Open> = {
  rxraft: (url, first, show) => {
    const client = connect({ servers: [`${url}/clients`], cluster: 'bench', WebSocket })
    const user$ = new BehaviorSubject(first)
    const list$ = user$.pipe(switchMap((user) => client.liveQuery({ type: 'list', user })))
    list$.pipe(retry({ delay: 1000 })).subscribe((list) => show(list as List))
    return (user) => user$.next(user)
  },
  'Socket.IO': (url, first, show) => {
    const socket = io(url, { transports: ['websocket'], forceNew: true, auth: { user: first } })
    socket.on('list', show)
    return (user) => void socket.emit('watch', user)
  },
}

const watchers: ReturnType<Open>[] = []
const shown: (Write | undefined)[] = []
/** When a page last got each version. */
const arrivals = new Map<number, number>()
const waiting = new Map<number, () => void>()

function show(page: number, list: List): void {
  shown[page] = list[0]![1]
  arrivals.set(shown[page].version, now())
  waiting.get(page)?.()
}

async function untilShown(page: number, { user, version }: Write): Promise<void> {
  while (shown[page]?.user !== user || shown[page].version < version)
    await new Promise<void>((resolve) => waiting.set(page, resolve))
  waiting.delete(page)
}

async function inTurn(count: number, open: (page: number) => Promise<void>): Promise<void> {
  const pages = range(count).values()
  const work = async (): Promise<void> => {
    for (const page of pages) await open(page)
  }
  await Promise.all(range(OPENING_AT_ONCE).map(work))
}

const calls = {
  cpuMs,

  /** Each page watches the user with its own number. */
  open: (system: System, addresses: string[], count: number) =>
    inTurn(count, (page) => {
      const url = `ws://${addresses[page % addresses.length]!}`
      watchers[page] = OPEN[system](url, page, (list) => show(page, list))
      return untilShown(page, { user: page, version: 0 })
    }),

  watchAll: (user: number) =>
    inTurn(watchers.length, (page) => {
      watchers[page]!(user)
      return untilShown(page, { user, version: 0 })
    }),

  /** Returns when each write reached the page of its user. */
  async arrivalsOf(writes: Write[]): Promise<number[]> {
    for (const write of writes) await untilShown(write.user, write)
    return writes.map(({ version }) => arrivals.get(version)!)
  },

  /** Returns when a write reached the last page. */
  async lastArrivalOf(write: Write): Promise<number> {
    for (let page = watchers.length; page-- > 0;) await untilShown(page, write)
    return arrivals.get(write.version)!
  },
}

export type VisitorCalls = typeof calls

answerCalls(calls)
process.on('disconnect', () => process.exit())
