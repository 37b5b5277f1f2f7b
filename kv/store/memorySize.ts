import { declaredBytes } from 'rxraft/internal'
import type { Store } from './state.ts'

/** Roughly the memory of each, without the data of users. */
export const KEY_BYTES = 320
export const RECORD_BYTES = 350

export const memoryOfStore = ({ entries, bytes, answers, coordination }: Store): number =>
  KEY_BYTES * entries.size +
  bytes +
  RECORD_BYTES * answers.size +
  ((coordination && declaredBytes(coordination, coordination)) ?? 0)
