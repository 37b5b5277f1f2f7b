import type { ConsumerStatus } from '../../node/main.ts'

/** The stored position of each consumer. */
export const positionsOf = (node: {
  consumerStatus(): readonly ConsumerStatus[]
}): Record<string, number> =>
  Object.fromEntries(node.consumerStatus().map(({ name, position }) => [name, position]))
