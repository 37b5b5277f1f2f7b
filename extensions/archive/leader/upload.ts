import type { Index } from 'rxraft'
import { readBackupHeader } from '../../../node/backup/format.ts'
import { BACKUPS, keyOf, partOf, randomName, type BackupName } from '../keys.ts'
import { partsOf } from '../parts.ts'
import type { ArchiveTarget } from '../targets/target.ts'

/** Stores a backup, one part at a time. After a failure it deletes its parts, which would otherwise fill the target. */
export async function upload(
  target: ArchiveTarget,
  backup: AsyncIterable<Uint8Array>,
  origin: Pick<BackupName, 'lineage' | 'time'>,
  onBegun: (index: Index) => void,
): Promise<BackupName & { readonly bytes: number }> {
  const random = randomName()
  const chunks = backup[Symbol.asyncIterator]()
  let [number, bytes] = [0, 0]
  try {
    const seen: Uint8Array[] = []
    const { index } = await readBackupHeader(rest(chunks, [], (chunk) => seen.push(chunk)))
    onBegun(index)
    const name = { ...origin, index, random }
    for await (const [part, isLast] of partsOf(rest(chunks, seen))) {
      await target.put(keyOf(name, ++number, isLast), part)
      bytes += part.length
    }
    return { ...name, bytes }
  } catch (error) {
    // The node releases its old state first, because a target that has failed may hang.
    await chunks.return?.()
    if (number > 0) await discard(target, origin.lineage, random).catch(() => undefined)
    throw error
  }
}

/** Yields `first`, and then what the iterator has left. It leaves the iterator open. */
async function* rest(
  chunks: AsyncIterator<Uint8Array>,
  first: readonly Uint8Array[],
  onChunk?: (chunk: Uint8Array) => void,
): AsyncGenerator<Uint8Array> {
  yield* first
  for (let next = await chunks.next(); !next.done; next = await chunks.next()) {
    onChunk?.(next.value)
    yield next.value
  }
}

/** A put that has failed may still have stored its part. If that was the last, the backup is whole, and stays. */
async function discard(target: ArchiveTarget, lineage: string, random: string): Promise<void> {
  const keys = await target.list(`${BACKUPS}${lineage}/`)
  const own = keys.flatMap((key) => partOf(key) ?? []).filter((it) => it.random === random)
  if (own.some(({ isLast, isDraft }) => isLast && !isDraft)) return
  for (const { key } of own) await target.delete(key)
}
