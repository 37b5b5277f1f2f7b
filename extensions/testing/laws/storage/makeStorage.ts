import type { Storage } from '../../../../lib/types/adapterTypes.ts'

/** Creates a storage on an empty disk of its own. Each subscription to it is a start of the node on that disk. */
export type MakeStorage = () => Storage | Promise<Storage>
