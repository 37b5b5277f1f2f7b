import { take, takeUntil, type Observable } from 'rxjs'
import { isNote, readNote } from '../../lib/protocol/additions/notes/notes.ts'
import type { Step } from '../../lib/protocol/turn.ts'
import { withinHeap } from '../../lib/codec/heap.ts'
import { memoryOf } from '../../lib/codec/memory.ts'
import type { Described, Storage, Transport } from '../../lib/types/adapterTypes.ts'
import type { Dispatcher } from './dispatcher.ts'
import { ARCHIVES, type ArchiveRecords } from '../../lib/support/archives.ts'
import { emitEach } from '../../lib/support/emitEach.ts'
import { TIME, type Time } from '../../lib/support/time.ts'
import type { ClientCounts, Datagram, NodeTools } from '../../lib/types/toolTypes.ts'
import type { Work } from '../stop/work.ts'

/** Creates `node.tools`. */
export const createTools = (
  dispatcher: Pick<Dispatcher<never, never>, 'request' | 'steps$' | 'ending$'> & {
    readonly proposals: { readonly proposing$: Observable<unknown> }
  },
  {
    storage,
    transport,
  }: { readonly storage: Storage & Described; readonly transport: Transport & Described },
  {
    askMachine,
    askMembers,
    connected,
    peer,
    report,
    restoredAt,
    level,
    reportUse,
    maxCommandBytes,
    memory,
    openSession,
    ownerOf,
    acknowledge,
    time,
  }: { readonly time: Time } & Pick<
    NodeTools,
    | 'askMachine'
    | 'askMembers'
    | 'connected'
    | 'peer'
    | 'report'
    | 'restoredAt'
    | 'level'
    | 'reportUse'
    | 'maxCommandBytes'
    | 'memory'
    | 'openSession'
    | 'ownerOf'
    | 'acknowledge'
  >,
  work: Pick<Work, 'finish' | 'beforeClose' | 'viewEnd$'>,
): NodeTools & { readonly [TIME]: Time; readonly [ARCHIVES]: ArchiveRecords } => ({
  [TIME]: time,
  [ARCHIVES]: new Map(),
  describe: () => ({ ...storage.describe?.(), ...transport.describe?.() }),
  askMachine,
  askMembers,
  connected,
  peer,
  report,
  restoredAt,
  level,
  reportUse,
  maxCommandBytes,
  memory,
  openSession,
  ownerOf,
  acknowledge,
  clients: noClients(),
  memoryOf: (bytes) => withinHeap(() => memoryOf(bytes, 0, bytes.length, 'value'), undefined),
  steps$: dispatcher.steps$,
  proposing$: dispatcher.proposals.proposing$.pipe(takeUntil(dispatcher.ending$)),
  send: (to, bytes) => void dispatcher.request({ type: 'datagramWanted', to, bytes }),
  received$: dispatcher.steps$.pipe(datagrams, takeUntil(dispatcher.ending$)),
  ending$: dispatcher.ending$.pipe(take(1)),
  finishWork: (timeout) => work.finish(timeout),
  beforeClose: (end$) => work.beforeClose(end$),
  viewEnd$: work.viewEnd$,
})

export const noClients = (): ClientCounts => ({
  connected: 0,
  liveQueries: 0,
  refused: {
    login: 0,
    origin: 0,
    insecure: 0,
    full: 0,
    checkFailed: 0,
    unavailable: 0,
    handshake: 0,
  },
})

const datagrams = emitEach<Step, Datagram>(({ events, state }, output) => {
  for (const event of events) {
    if (event.type !== 'received') continue
    const { from, to, message, identity } = event.envelope
    if (!isNote(message) || to !== state.config.id) continue
    if (identity !== undefined && identity.id !== state.cluster.identity.id) continue
    const note = readNote(message)
    if (note?.type === 'datagram') output.next({ from, bytes: note.bytes })
  }
})
