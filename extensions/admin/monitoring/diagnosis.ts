import { whyLeaderless, type Status } from 'rxraft'
import { diskSpace } from 'rxraft/storage/file'
import type { Contacts } from './contacts.ts'
import { VERSION } from '../version.ts'

export interface Ending {
  readonly port: 'listen' | 'http'
  readonly what: string
  readonly ends: string
}

export interface Access {
  readonly takes: 'token' | 'certificate' | 'nothing'
}

export interface DiagnosisSources {
  readonly contacts: Pick<Contacts, 'all' | 'isReachable'>
  /** Directory of the log, if there is one. */
  readonly data?: string | undefined
  readonly certificates?: () => readonly Ending[]
}

/** Facts for `/status` that help to find out what is wrong with a server. */
export const diagnosisOf = async (
  { contacts, data, certificates }: DiagnosisSources,
  now: Status,
) => ({
  version: VERSION,
  whyNoLeader: whyLeaderless(now, contacts.isReachable) ?? null,
  peers: contacts.all(),
  certificates: certificates?.() ?? [],
  disk: data === undefined ? null : await spaceAt(data),
})

/**
 * Free and total bytes of the file system that holds the directory, or `null` if the system does
 * not say.
 */
export async function spaceAt(directory: string): Promise<{ free: number; size: number } | null> {
  try {
    return (await diskSpace(directory)) ?? null
  } catch {
    return null
  }
}
