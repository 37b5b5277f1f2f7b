// The calls of a queue, without a coordinator and its timers.

export const addJob = (name: string) => [
  'coordination',
  { type: 'add', name, jobs: [{ value: Uint8Array.of(1) }] },
]

export const countJobs = (name: string) => ['coordination', { type: 'counts', name }]

/** A part of the answer to `countJobs`. */
export const waiting = (count: number) => ({ waiting: count })
