import { cluster } from './cluster.ts'

const withShortcuts = (options?: object) => ({ shortcuts: true, ...options }) as never

/**
 * Runs a whole cluster with an in-memory network and disks, and with the messages and checks of production. It takes
 * the arguments of {@link cluster}, which leaves some of those out, so that existing marble diagrams keep their columns.
 */
export const productionCluster = ((first: number | object, options?: object) =>
  typeof first === 'number'
    ? cluster(first, withShortcuts(options))
    : cluster(withShortcuts(first))) as typeof cluster
