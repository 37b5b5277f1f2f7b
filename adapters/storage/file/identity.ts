import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { CorruptLog } from '../../../lib/protocol/errors.ts'
import type { SavedIdentity } from '../../../lib/protocol/types.ts'
import type { FileSystem } from '../../disk/fileSystem.ts'
import { replaceFile, draftOf } from '../../disk/publish.ts'
import { REMEDY } from './log/segment.ts'

export const IDENTITY_FILE = 'identity'

/** The directory's identity in one cluster: one line of the file. */
export interface IdentityLine extends SavedIdentity {
  /** `undefined` as long as the directory belongs to no named cluster. */
  readonly cluster: string | undefined
}

/** Whether a crash left this file before it could replace the identity file. */
export const isIdentityDraft = (name: string): boolean => name === draftOf(IDENTITY_FILE)

/** Reads the directory's identity in a cluster; `undefined` if the file has none. Rejects with `CorruptLog`. */
export async function readIdentity(
  files: FileSystem,
  directory: string,
  cluster: string | undefined,
): Promise<SavedIdentity | undefined> {
  const found = (await readLines(files, directory)).find((line) => line.cluster === cluster)
  if (found === undefined) return undefined
  const { id, isConfirmed, server, initialMembers, findings } = found
  return { id, isConfirmed, server, initialMembers, ...(findings !== undefined && { findings }) }
}

/**
 * Replaces the identity in one cluster, durably. After a crash the file has either the old content or the new
 * one.
 */
export async function writeIdentity(
  files: FileSystem,
  directory: string,
  line: IdentityLine,
): Promise<void> {
  const others = (await readLines(files, directory)).filter(
    ({ cluster }) => cluster !== line.cluster,
  )
  // The line in use comes first: a truncated file still has it.
  const text = [line, ...others].map(encodeLine).join('')
  await replaceFile(files, join(directory, IDENTITY_FILE), Buffer.from(text))
}

export async function readLines(files: FileSystem, directory: string): Promise<IdentityLine[]> {
  if (!(await files.list(directory)).includes(IDENTITY_FILE)) return []
  const path = join(directory, IDENTITY_FILE)
  const bytes = await files.readFile(path)
  const lines: IdentityLine[] = []
  for (let at = 0; at < bytes.length || at === 0;) {
    const end = bytes.indexOf('\n', at)
    const line = end < 0 ? undefined : decodeLine(bytes.toString('utf8', at, end))
    if (line === undefined) {
      throw new CorruptLog(path, at, 'the line is incomplete, or its checksum is wrong', REMEDY)
    }
    lines.push(line)
    at = end + 1
  }
  return lines
}

function encodeLine(line: IdentityLine): string {
  const { cluster, server, id, isConfirmed, initialMembers, findings } = line
  const fields = { cluster, server, identity: id, confirmed: isConfirmed, initialMembers, findings }
  const text = JSON.stringify(fields).slice(0, -1)
  return `${text},"checksum":${crc32(text)}}\n`
}

/** Returns `undefined` if the line is damaged. */
function decodeLine(text: string): IdentityLine | undefined {
  const [, fields, checksum] = /^(.*),"checksum":(\d+)\}$/s.exec(text) ?? []
  if (fields === undefined || Number(checksum) !== crc32(fields)) return undefined
  const line = JSON.parse(`${fields}}`) as Omit<IdentityLine, 'id' | 'isConfirmed'> & {
    readonly identity?: string
    readonly confirmed: boolean
  }
  const { cluster, server, identity, confirmed, initialMembers, findings } = line
  const found = findings !== undefined && { findings }
  return { cluster, server, id: identity, isConfirmed: confirmed, initialMembers, ...found }
}
