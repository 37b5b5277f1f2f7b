import type { Worker } from 'node:worker_threads'
import { StorageError } from '../../../../lib/protocol/errors.ts'
import { withTracking } from '../../../../lib/results/tracked.ts'
import { mapRules, type CommandRule, type Ruled } from '../../../../lib/support/commandRules.ts'
import type { DurableHost, DurableShortage } from '../../../../lib/types/durableMachine.ts'
import { realFile } from '../../../disk/links.ts'
import { startForApplication } from '../../../disk/startThread.ts'
import { messageWithFlag } from '../../../permissions.ts'
import { Calls } from './calls.ts'
import { discard } from '../files/localFiles.ts'
import {
  decode,
  encode,
  encodeEntries,
  SHORTAGE_TICKET,
  unpack,
  type Packed,
  type WorkerData,
} from './messages.ts'
import type { Located } from '../reader.ts'
import type { Methods } from '../worker.ts'

type Thread = Calls<Uint8Array, Uint8Array>

async function call<K extends keyof Methods>(
  thread: Thread | undefined,
  name: K,
  ...values: Parameters<Methods[K]>
): Promise<Awaited<ReturnType<Methods[K]>>> {
  if (thread === undefined) throw new StorageError('the database is not open')
  const bytes = await thread.call(encode([name, ...values]))
  const reply = unpack<Awaited<ReturnType<Methods[K]>>>(decode(bytes) as Packed)
  if (reply.ok) return reply.result
  throw reply.error
}

/** Reports of shortages come from the thread, and the end of its waits goes to it. */
function connectHost({ onShortage, signal }: DurableHost, worker: Worker, thread: Thread): void {
  worker.on('message', ([ticket, shortage]: [number, DurableShortage | undefined]) => {
    if (ticket === SHORTAGE_TICKET) onShortage(shortage)
  })
  // A thread that has ended waits for nothing.
  const endWaits = (): void => void call(thread, 'endWaits').catch(() => {})
  if (signal.aborted) endWaits()
  else signal.addEventListener('abort', endWaits)
}

function startWorker(source: string, workerData: WorkerData): Worker {
  try {
    return startForApplication(source, workerData)
  } catch (cause) {
    throw new StorageError(`cannot start the thread of the database: ${messageWithFlag(cause)}`, {
      cause,
    })
  }
}

/** Each reply to commands or a migration says what they have written, so the node knows that when it reports them. */
function trackedCalls<C, R, Q, A>(
  thread: () => Thread | undefined,
): Pick<Located<C, R, Q, A>, 'apply' | 'upgrade' | 'query'> {
  const written = new Map<string, number>()
  const noted = <T>([reply, names]: readonly [T, readonly (readonly [string, number])[]]): T => {
    for (const [name, index] of names) written.set(name, index)
    return reply
  }
  return {
    apply: async (entries, context) => {
      const reply = await call(
        thread(),
        'apply',
        encodeEntries(entries),
        context?.version,
        context?.seal,
      )
      return (decode(noted(reply)) as Packed[]).map(unpack<R>)
    },
    upgrade: async (version, entry) =>
      unpack<void>(noted(await call(thread(), 'upgrade', version, entry))),
    query: withTracking((query: Q) => call(thread(), 'query', query) as Promise<A>, {
      written,
      query: (query, isPure) => call(thread(), 'track', query, isPure),
    }),
  }
}

/** The machine in a worker thread, which runs from `open` to `close`. */
export function threadMachine<C, R, Q, A>(
  source: string,
  workerData: WorkerData,
): Located<C, R, Q, A> {
  let thread: Thread | undefined
  let directory: string | undefined
  /** Where the last thread has found the database: a deploy may have removed the links since. */
  let found: string | undefined
  const validate = (command: unknown) => call(thread, 'validate', command)
  const withSchemaInThread = ({ hasSchema, ...rule }: CommandRule & { hasSchema: boolean }) =>
    hasSchema ? { ...rule, validate } : rule
  const machine: Located<C, R, Q, A> & Ruled = {
    commandRules: 'unknown',
    open: async (host) => {
      const worker = startWorker(source, workerData)
      const started: Thread = new Calls(worker)
      if (host !== undefined) connectHost(host, worker, started)
      try {
        Object.assign(machine, { location: await call(started, 'load', directory, found) })
        const { rows, traits, rules, hasFingerprint } = await call(started, 'open')
        thread = started
        found = traits.location?.path
        Object.assign(
          machine,
          traits,
          { commandRules: rules && mapRules(rules, withSchemaInThread) },
          hasFingerprint && {
            fingerprint: () => call(thread, 'fingerprint'),
            fingerprintSeesOpenRows: true,
          },
        )
        return rows
      } catch (error) {
        await started.close()
        throw error
      }
    },
    discard: async () => discard(realFile(machine.location!.path)),
    keepIn: (next) => {
      directory = next
      found = undefined
    },
    ...trackedCalls<C, R, Q, A>(() => thread),
    changes: () => call(thread, 'changes'),
    changesBeginAtSeal: true,
    rehearse: (from, to) => call(thread, 'rehearse', from, to),
    commit: (rows) => call(thread, 'commit', rows),
    hash: () => call(thread, 'hash'),
    scan: (share) => call(thread, 'scan', share),
    sync: () => call(thread, 'sync'),
    snapshot: async () => ({
      size: await call(thread, 'snapshot'),
      read: (offset, length) => call(thread, 'readSnapshot', offset, length),
      check: () => call(thread, 'checkSnapshot'),
      close: () => call(thread, 'closeSnapshot'),
    }),
    stage: (chunk, offset) => call(thread, 'stage', chunk, offset),
    restore: () => call(thread, 'restore'),
    close: async () => {
      const closing = thread
      thread = undefined
      try {
        if (closing?.hasFailed === false) await call(closing, 'close')
      } finally {
        await closing?.close()
      }
    },
  }
  return machine
}
