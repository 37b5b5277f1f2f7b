import { rm } from 'node:fs/promises'

/** A storage that has just stopped may still create a file, and `rmSync` would not look again. */
export const removeDirectory = (path: string): Promise<void> =>
  rm(path, { recursive: true, force: true, maxRetries: 5 })
