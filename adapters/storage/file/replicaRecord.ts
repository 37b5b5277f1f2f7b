import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { readIfThere, type FileSystem } from '../../disk/fileSystem.ts'
import { replaceFile, syncDirectory } from '../../disk/publish.ts'

export const RECORD_FILE = 'replica.json'

/**
 * Version 0.4 keeps fields that it does not know when it changes the record, but writes no spaces. So only a checksum
 * with these spaces counts.
 */
const WITH_CHECKSUM = /^(.*), "checksum": (\d+)\}$/s

/** Turns an object with at least one field into a line of JSON that has its own checksum. */
export function encodeRecord(record: object): string {
  const fields = JSON.stringify(record).slice(0, -1)
  return `${fields}, "checksum": ${crc32(fields)}}\n`
}

/** Returns the JSON without its checksum. Throws if the text is damaged. */
export function decodeRecord(text: string): string {
  const [, fields, checksum] = WITH_CHECKSUM.exec(text.trim()) ?? []
  if (fields !== undefined && Number(checksum) !== crc32(fields))
    throw new TypeError('the checksum is wrong')
  return JSON.stringify({ ...(JSON.parse(text) as object), checksum: undefined })
}

/** Replaces the record durably. An unchanged one needs no space, so that a restart works on a full disk. */
export async function writeRecord(
  files: FileSystem,
  directory: string,
  record: object,
): Promise<void> {
  const path = join(directory, RECORD_FILE)
  const text = encodeRecord(record)
  // The last process may have ended between its rename and its sync.
  if ((await readIfThere(files, path)) === text) await syncDirectory(files, directory)
  else await replaceFile(files, path, Buffer.from(text))
}
