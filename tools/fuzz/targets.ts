import type { Target } from './target.ts'
import { backups } from './targets/backups.ts'
import { bodies } from './targets/bodies.ts'
import { clients } from './targets/clients.ts'
import { dumps } from './targets/dumps.ts'
import { envelopes, frames } from './targets/frames.ts'
import { log } from './targets/log.ts'
import { snapshots, states } from './targets/snapshots.ts'

export const TARGETS: Readonly<Record<string, Target>> = {
  frames,
  envelopes,
  log,
  snapshots,
  states,
  backups,
  dumps,
  clients,
  bodies,
}
