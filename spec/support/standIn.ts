import { raft as plainRaft } from '../../node/raft.ts'

/** Something that specs get in place of each node. */
interface StandIn {
  wrap(node: ReturnType<typeof plainRaft>, options: object): object
  /** Does now what a node would have done at once. */
  catchUp(): void
}

let standIn: StandIn | undefined

export const catchUp = (): void => standIn?.catchUp()

/** Returns the function that ends this. */
export function useStandIn(given: StandIn): () => void {
  standIn = given
  return () => (standIn = undefined)
}

/** `raft()`, or the stand-in of a spec that repeats other specs on a thread's handle. */
export const raft = ((options: object) => {
  const node = plainRaft(options as never)
  return standIn?.wrap(node, options) ?? node
}) as typeof plainRaft
