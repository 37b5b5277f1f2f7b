import { readdirSync, readFileSync } from 'node:fs'
import { isText, NO_TEXT, textIn } from '../../access/files.ts'

const PAGE = 'docs/changelog/old-releases.md#files-that-05-misread'
const CREATE = "Create a new secret with 'openssl rand -hex 32 > NEW'."

/** How to replace the secret of each option. */
const STEPS = {
  '--secret-file': `${CREATE} Restart each server in turn with '--second-secret-file NEW' added, and then each with only '--secret-file NEW'`,
  '--second-secret-file': `If this is the old secret, finish the rotation. Otherwise see ${PAGE}`,
  '--clients-secret-file': `${CREATE} Restart the servers with '--clients-secret-file NEW', and give it to all clients at the same time`,
}

export type SecretOption = keyof typeof STEPS

/**
 * Reads a secret. Decoding a file that is no text loses bytes, so a new server refuses it. A server with a log in `data`
 * gets the same secret as in version 0.5, because its peers and clients have that one.
 */
export function readSecret(
  option: SecretOption,
  path: string,
  data: string | undefined,
  warn: (message: string) => void,
): string {
  const bytes = readFileSync(path)
  if (!isText(bytes)) {
    if (!hasLog(data))
      throw new Error(`${path} ${NO_TEXT}. If running servers use this file, see ${PAGE}`)
    warn(
      `option '${option}' has ${path}, which is no text in UTF-8: some of its bytes may not count, and a server without data refuses it. ${STEPS[option]}`,
    )
  }
  return textIn(bytes).trim()
}

const isSegment = (name: string): boolean => /^0\d{7}\.log$/.test(name)

function hasLog(directory: string | undefined): boolean {
  try {
    return directory !== undefined && readdirSync(directory).some(isSegment)
  } catch {
    return false
  }
}
