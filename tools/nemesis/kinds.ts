/** Faults of servers, of their network, and changes of the cluster. */
export const kinds = [
  'kill',
  'pause',
  'cut',
  'oneWayCut',
  'loss',
  'clockJump',
  'fullDisk',
  'failingFsync',
  'join',
  'learner',
  'remove',
  'replace',
  'rejoin',
  'transfer',
  'snapshot',
] as const

export type Kind = (typeof kinds)[number]
