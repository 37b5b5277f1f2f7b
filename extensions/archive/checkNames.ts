import { optionCheck } from 'rxraft/internal'

const NAMES = {
  archive: 'backupEvery keepFor',
  backupsIn: 'lineage',
  encrypted: 'publicKey secretKey',
  folder: '',
  openArchive: 'machine codec lineage time index force',
  replayArchive: 'machine codec lineage from to query force',
  s3: 'endpoint region accessKeyId secretAccessKey',
}

const ENCRYPT = 'to encrypt, wrap the target in encrypted()'

const check = optionCheck(
  NAMES,
  { recipient: 'publicKey', recipients: 'publicKey', identity: 'secretKey', every: 'backupEvery' },
  { archive: ENCRYPT, folder: ENCRYPT, s3: ENCRYPT },
)

/** An unknown option is an error and no warning, because it may have been meant to encrypt. */
export const checkNames = (call: keyof typeof NAMES, options: object | undefined): void =>
  check(call, options, true)
