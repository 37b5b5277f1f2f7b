/** The engine with a state of 200 MB, with a load from within the leader's process. */
import { firstValueFrom, lastValueFrom } from 'rxjs'
import type { Machine, MembershipChange, RaftNode } from 'rxraft'
import { drive } from '../harness/load.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../harness/worker.ts'
import * as inBuffers from './largeState/buffers.ts'
import * as inRows from './largeState/rows.ts'
import { leads, run } from '../node.ts'

const rows: Machine<inRows.Large, Uint8Array, number> = {
  initial: inRows.empty,
  apply: inRows.apply,
  snapshot: inRows.pieces,
  restore: (state, piece) => inRows.restore(state, piece as number | inRows.Piece),
}

const buffers: Machine<inBuffers.Buffers, Uint8Array, number> = {
  initial: inBuffers.empty,
  apply: inBuffers.apply,
  snapshot: inBuffers.pieces,
  restore: (state, piece) => inBuffers.restore(state, piece as number | inBuffers.Part),
}

/** Commands between two automatic snapshots. */
const SNAPSHOT_ENTRIES = 20_000

async function start(config: WorkerConfig): Promise<RunningSubject> {
  const [state, snapshots] = config.mode.split(' ')
  const tuning = {
    // A short tail: a new server must need the snapshot.
    snapshotTailBytes: 64 * 1024,
    ...(snapshots === 'automatic' && { snapshotEntries: SNAPSHOT_ENTRIES }),
  }
  const node = state === 'rows' ? run(config, rows, tuning) : run(config, buffers, tuning)
  return {
    leads: !config.joins && (await leads(node)),
    drive: (load, meter) => drive((command, settle) => node.submit(command, settle), load, meter),
    actions: {
      fill: () => fill(node),
      snapshot: () => firstValueFrom(node.snapshot()),
      change: (plan) => lastValueFrom(node.change(plan as MembershipChange)),
      restored: () => firstValueFrom(node.restored$),
    },
  }
}

async function fill(node: RaftNode<Uint8Array, number>): Promise<void> {
  for (let i = 0; i < inRows.GROUPS; i++) await lastValueFrom(node.propose(inRows.growth()))
}

runWorker(start)
