import { coordination } from 'rxraft/coordination'

// The store contains the machine of `rxraft/coordination`, and takes its commands and queries as
// `combine` would. With `combine` itself, each put would copy one more object.

export const coordinationMachine: typeof coordination.coordination = coordination.coordination

export type ForCoordination<T> = readonly ['coordination', T]

/** Whether a command, a query or a topic is for coordination, and not for the keys. */
export const isForCoordination = (value: unknown): value is ForCoordination<unknown> =>
  Array.isArray(value) && value[0] === 'coordination'
