import type { Kind } from '../kinds.ts'
import { clockJump } from './clockJump.ts'
import { cut, oneWayCut } from './cut.ts'
import { failingFsync } from './failingFsync.ts'
import type { Fault } from './fault.ts'
import { fullDisk } from './fullDisk.ts'
import { kill } from './kill.ts'
import { loss } from './loss.ts'
import { join, learner, rejoin, remove, replace } from './members.ts'
import { pause } from './pause.ts'
import { snapshot } from './snapshot.ts'
import { transfer } from './transfer.ts'

export const faults: Readonly<Record<Kind, Fault>> = {
  kill,
  pause,
  cut,
  oneWayCut,
  loss,
  clockJump,
  fullDisk,
  failingFsync,
  join,
  learner,
  remove,
  replace,
  rejoin,
  transfer,
  snapshot,
}

/** Units in which the effects of each kind are counted. */
export const effectUnits: Readonly<Record<Kind, string>> = {
  kill: 'killed processes',
  pause: 'stopped processes',
  cut: 'dropped packets',
  oneWayCut: 'dropped packets',
  loss: 'dropped packets',
  clockJump: 'wrong clocks',
  fullDisk: 'servers with a full disk',
  failingFsync: 'failed writes and flushes',
  join: 'servers added',
  learner: 'promoted learners',
  remove: 'removed servers',
  replace: 'replaced servers',
  rejoin: 'servers added again with a new id',
  transfer: 'leadership transfers',
  snapshot: 'snapshots',
}
