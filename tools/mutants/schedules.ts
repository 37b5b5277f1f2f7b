import type { Mutant } from './mutant.ts'

const RACES = { spec: 'spec/extensions/coordination/scheduleRaces.spec.ts' }
const SCHEDULES = { spec: 'spec/extensions/coordination/storedSchedules.spec.ts' }
const SLOTS = { spec: 'spec/extensions/coordination/maxRunning.spec.ts' }

/** Defects in the laws of stored schedules, and of the limit on running jobs. */
export const schedules: readonly Mutant[] = [
  {
    name: 'schedule-1-time-fires-again',
    known: [],
    defect: 'A new timing fires a time that the old one has fired.',
    file: 'extensions/coordination/machine/storedSchedules.ts',
    find: 'if (gap === undefined || due <= gap[0]) return undefined',
    replace: 'if (gap === undefined || due <= gap[0]) return { firedUpTo, gaps }',
    setting: RACES,
  },
  {
    name: 'schedule-2-set-loses-firing',
    known: [],
    defect: 'Setting the same timing moves `next`.',
    file: 'extensions/coordination/machine/storedSchedules.ts',
    find: '= kept ?? (similar && withinBounds(similar, timing)) ?? command',
    replace: '= command',
    setting: RACES,
  },
  {
    name: 'schedule-3-number-kept',
    known: [],
    defect: 'A firing of the old timing counts for the new one.',
    file: 'extensions/coordination/machine/storedSchedules.ts',
    find: 'kept?.number ??',
    replace: 'old?.number ??',
    setting: RACES,
  },
  {
    name: 'schedule-6-queue-keeps-schedules',
    known: [],
    defect: 'A deleted queue keeps its schedules.',
    file: 'extensions/coordination/machine/bulk.ts',
    find: 'tables.storedSchedules.scan([name], PORTION)',
    replace: 'tables.storedSchedules.scan([name], 0)',
    setting: SCHEDULES,
  },
  {
    name: 'schedule-no-rewind',
    known: [],
    defect: 'A schedule stays where a wrong clock has left it.',
    file: 'extensions/coordination/machine/scheduleQueries.ts',
    find: '[now + MAX_SKEW]',
    replace: '[NO_NEXT]',
    setting: SCHEDULES,
  },
  {
    name: 'slots-3-no-wake-up',
    known: [],
    defect: 'A free slot wakes no worker.',
    file: 'extensions/coordination/machine/transaction.ts',
    find: 'hasNewSlot || ',
    replace: '',
    setting: SLOTS,
  },
  {
    name: 'slots-4-removal-frees-slot',
    known: [],
    defect: 'A removed job frees its slot while its handler runs.',
    file: 'extensions/coordination/machine/transaction.ts',
    find: ' - keptSlots.scan([name], maxRunning).length',
    replace: '',
    setting: SLOTS,
  },
  {
    name: 'slots-kept-by-one-worker',
    known: [],
    defect: 'One worker keeps all slots.',
    file: 'extensions/coordination/machine/workers.ts',
    find: ' && ready <= slots',
    replace: '',
    setting: SLOTS,
  },
]
