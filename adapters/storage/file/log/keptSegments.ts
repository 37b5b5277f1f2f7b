import { join } from 'node:path'
import { removeIfThere, type FileSystem } from '../../../disk/fileSystem.ts'
import { isFull } from '../../../../lib/protocol/errors/lackOf.ts'
import { listWithoutLookalikes, segmentName, segmentNumbers } from './segment.ts'

/** Subdirectory for segments that a snapshot covers. No start reads them. */
const KEPT = 'kept'

/** Takes a segment out of the log. The newest `keep` of such segments stay in a subdirectory. */
export async function retireSegment(
  files: FileSystem,
  directory: string,
  number: number,
  keep: number,
): Promise<void> {
  const file = join(directory, segmentName(number))
  if (keep === 0) return removeIfThere(files, file)
  const kept = join(directory, KEPT)
  try {
    await files.makeDirectory(kept)
    for (const old of segmentNumbers(await files.list(kept))) {
      if (old <= number - keep) await removeIfThere(files, join(kept, segmentName(old)))
    }
    await files.rename(file, join(kept, segmentName(number)))
  } catch (error) {
    // The log matters more than its history: the disk is full, or an operator has just deleted the subdirectory.
    if (!isFull(error) && (error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    await removeIfThere(files, file)
  }
}

/** Shows kept segments as if they were still in the log. It stops at a gap: a missing one may have replaced entries. */
export async function withKeptSegments(files: FileSystem, directory: string): Promise<FileSystem> {
  const names = await listWithoutLookalikes(files, directory)
  if (!names.includes(KEPT)) return files
  const [first = 0] = segmentNumbers(names)
  const kept = segmentNumbers(await files.list(join(directory, KEPT)))
    .filter((number) => number < first)
    .filter((number, i, { length }) => number === first - length + i)
    .map(segmentName)
  const paths = new Map(kept.map((name) => [join(directory, name), join(directory, KEPT, name)]))
  return {
    ...files,
    list: () => Promise.resolve([...names, ...kept]),
    readFile: (path) => files.readFile(paths.get(path) ?? path),
  }
}
