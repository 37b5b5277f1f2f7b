import { cluster } from './cluster.ts'

const withShortcuts = (options?: object) => ({ shortcuts: true, ...options }) as never

/**
 * Runs {@link cluster} with the messages and checks that release 0.6 has in production. For those of a later release,
 * pass the option `behavesLike` to either function.
 */
export const productionCluster = ((first: number | object, options?: object) =>
  typeof first === 'number'
    ? cluster(first, withShortcuts(options))
    : cluster(withShortcuts(first))) as typeof cluster
