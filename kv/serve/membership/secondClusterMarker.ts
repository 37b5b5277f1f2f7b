import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { SecondCluster, type NodeId } from 'rxraft'
import { writeFile } from '../../writeFile.ts'

/** Has the id of the member with the data. Without it, a supervisor would bring the second cluster back. */
export const SECOND_CLUSTER_FILE = 'second-cluster'

/** Writes the file if a server stops with `SecondCluster`. */
export function markSecondCluster(error: unknown, directory: string): void {
  if (!(error instanceof SecondCluster)) return
  try {
    writeFile(join(directory, SECOND_CLUSTER_FILE), Buffer.from(error.peer), 'w')
  } catch {
    // The operator must read why the server stops, and not that this failed.
  }
}

/** Throws `SecondCluster` again while the file exists. */
export function refuseSecondCluster(id: NodeId, directory: string): void {
  const path = join(directory, SECOND_CLUSTER_FILE)
  if (existsSync(path)) throw new SecondCluster(id, readFileSync(path, 'utf8'))
}
