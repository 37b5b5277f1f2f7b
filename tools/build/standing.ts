/** These helpers stay out of `rxraft/internal`, because they need Node.js or belong to an extension that imports it. */
const HELPERS: Readonly<Record<string, string>> = {
  admin: 'adminForHandle',
  coordination: 'checkCommand checkCoordination checkQuery namesIn serverForThread',
  replica: 'leaveInSteps replicaInMemory',
  'storage/file': 'claimDirectory ClaimedDirectory diskSpace Place SharedDirectory Space',
  'transport/tcp': 'certifiedId endings renewals',
}

/** Whether an export is only for rxraft's own entry points, so that the API pages leave it out. `entry` is a key of `LIBRARY`. */
export const isInternal = (entry: string, name: string): boolean =>
  entry === 'internal' || HELPERS[entry]?.split(' ').includes(name) === true
