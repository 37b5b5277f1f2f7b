import { setImmediate } from 'node:timers/promises'
import { NEVER } from 'rxjs'
import { InvalidBackup } from 'rxraft'
import { msgpack } from '../../../lib/codec.ts'
import type { Batch } from '../../../lib/protocol/batch.ts'
import { pathOf } from '../../../lib/protocol/comparison/state/manifest.ts'
import type { AppliedBatch } from '../../../lib/protocol/events.ts'
import type { Position, SnapshotMeta } from '../../../lib/protocol/types.ts'
import type { NestedCommit } from '../../../lib/types/machine.ts'
import type { BaseFacts } from '../../../node/backup/base.ts'
import { encoded, withLengths } from '../../../node/backup/firstSnapshot.ts'
import type { BackupReader } from '../../../node/backup/format.ts'
import type { Veto } from '../../../node/machines/common/failEntries.ts'
import { VersionCheck } from '../../../node/machines/common/storedVersions.ts'
import { inPieces } from '../../../node/machines/common/travel.ts'
import type { Composed } from '../../../node/machines/manifests/leaves.ts'
import { machineAt } from '../../../node/machines/reducer/shapes.ts'
import { hasEqualPieces } from './compare.ts'
import { manifestForArchive } from '../../../node/machines/manifests/manifests.ts'
import { createApplication } from '../../../node/machines/reducer/application.ts'
import { freezeState } from '../../../node/machines/reducer/freezeState.ts'
import { heapUseOfProcess } from '../../../node/machines/restoring/heapUse.ts'
import type { OpenPast, Past, PastSettings } from './past.ts'
import { withTimers } from '../../../node/machines/timers/pendingTimers.ts'

interface Calling {
  readonly nested?: readonly NestedCommit[]
}

export const pastReducer: OpenPast = (settings, { reader, header }, veto) =>
  pastOfSnapshot(settings, header, piecesOf(reader, header.machine === 'store'), veto)

/** Without a snapshot, the past begins with `initial`. */
export async function pastOfSnapshot(
  settings: PastSettings,
  header: (Position & { readonly identity?: string | undefined }) | undefined,
  chunks: AsyncIterable<Uint8Array> | undefined,
  veto: Veto,
): Promise<Past> {
  const { machine, codec, maxConsumerLagBytes, triesFirst } = settings
  const options = {
    versionCheck: new VersionCheck(machine),
    report: settings.notices.report,
    triesFirst,
  }
  const application = createApplication(
    machine,
    codec,
    undefined,
    veto,
    maxConsumerLagBytes,
    options,
  )
  const mark = { index: header?.index, term: header?.term } as SnapshotMeta
  let offset = 0
  for await (const bytes of chunks ?? []) {
    application.restore({ mark, offset, bytes, isLast: false })
    offset += bytes.length
  }
  if (chunks) application.restore({ mark, offset, bytes: new Uint8Array(), isLast: true })
  for (const steps = application.finishRestore(); steps && steps.next().done !== true;)
    await setImmediate()
  const called = new Set<string>()
  const apply = (batch: Batch): AppliedBatch => {
    const applied = application.apply(batch)
    for (const { nested = [] } of applied.results as readonly Calling[])
      for (const { command } of nested) called.add((command as readonly [string])[0])
    return applied
  }
  // An archive of 0.9 has only the fingerprint of coordination. That leaves out the values of jobs, which the application's handlers compute.
  const isSummed = (name: string) => (machine as Composed).parts?.[name]?.restore !== undefined
  return {
    get index() {
      return application.view.index
    },
    identity: header?.identity,
    apply: (batches) => now(() => batches.map(apply)),
    manifest: (stored) =>
      now(() => {
        const ofState = manifestForArchive(application.current, application.view.state)
        const own = withTimers(ofState, application.facts.timers)
        for (const name of called)
          if (stored && hasEqualPieces(own, stored, name)) called.delete(name)
        return own
      }),
    blindSpots: () => now(() => [...called].filter(isSummed).map((name) => pathOf(name))),
    tryUpgrade(version, stamp) {
      const state = application.rehearse(version, stamp)
      return state === undefined
        ? undefined
        : withTimers(
            manifestForArchive(machineAt(machine, version), state),
            application.facts.timers,
          )
    },
    query: (query) => now(() => application.query(query)),
    state: () => application.view.state,
    facts: () => application.facts,
    freeze: () => freezeState(application, NEVER, heapUseOfProcess()?.spare),
    close: () => now(() => application.dropState(new Error('the past is closed'))),
  }
}

const now = <T>(work: () => T): Promise<T> => new Promise((resolve) => resolve(work()))

/** The pieces of the snapshot that the cluster had at the backup, with its own index and sessions. */
async function* piecesOf(reader: BackupReader, isStore: boolean): AsyncGenerator<Uint8Array> {
  const { replay, outbox, timers }: BaseFacts = reader.facts
  if (replay === undefined) throw new InvalidBackup('the backup lacks the sessions for a replay')
  const { outbox: own = outbox, ...others } = replay.facts
  const first = { ...others, ...(own && { outbox: own }), timers, form: reader.form }
  yield* withLengths(encoded([...inPieces(first), ...replay.sessions]))
  if (!isStore) return yield* reader.withLengths()
  const codec = msgpack()
  for await (const body of reader.bodies()) yield* withLengths(encoded([codec.decode(body)]))
}
