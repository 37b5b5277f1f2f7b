import { dirname } from 'node:path'
import { RaftError } from '../../../../lib/protocol/errors.ts'
import type { FileSystem } from '../../../disk/fileSystem.ts'
import { openSnapshot } from './snapshotReader.ts'

/**
 * Rejects if a start would refuse the file, because its name, header or trailer is gone. Reads of the open file notice none
 * of that. Other errors, such as a lack of descriptors, say nothing about the file.
 */
export async function checkSnapshot(files: FileSystem, file: string): Promise<void> {
  try {
    await files.close((await openSnapshot(files, file)).fd)
  } catch (error) {
    if (error instanceof RaftError) throw error
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') return
    // Without the directory no new snapshot could replace the open file.
    if (await exists(files, dirname(file))) throw error
  }
}

const exists = (files: FileSystem, path: string): Promise<boolean> =>
  files.size(path).then(
    () => true,
    () => false,
  )
