/** Options of a node in real time. On a busy host or a slow disk, a call can outlast the default of 5 s. */
export const PATIENT = { proposeTimeout: 45_000, queryTimeout: 45_000 } as const
