import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join, resolve } from 'node:path'
import { npm } from '../e2e/npm.ts'

const CACHE = resolve('coverage/packed')

export interface Packed {
  /** The path of the tarball. */
  readonly path: string
  readonly files: readonly { readonly path: string; readonly size: number }[]
}

/** Packs the package once for each build, so that all specs share the tarball. */
export async function packed(): Promise<Packed> {
  const versions = ['dist/index.js', 'package.json'].map((file) => statSync(file).mtimeMs)
  const folder = join(CACHE, versions.join('-'))
  if (!existsSync(folder)) await packInto(folder)
  const report = readFileSync(join(folder, 'report.json'), 'utf8')
  const [made] = JSON.parse(report) as [{ filename: string; files: Packed['files'] }]
  return { path: join(folder, made.filename), files: made.files }
}

async function packInto(folder: string): Promise<void> {
  mkdirSync(CACHE, { recursive: true })
  const draft = mkdtempSync(join(CACHE, 'draft-'))
  try {
    // Without scripts: a new build would remove `dist` for a moment, while other specs use it.
    const report = await npm('.', 'pack', '--json', '--ignore-scripts', '--pack-destination', draft)
    writeFileSync(join(draft, 'report.json'), report)
    renameSync(draft, folder)
  } catch (error) {
    rmSync(draft, { recursive: true, force: true })
    // A spec in another process may have been faster.
    if (!existsSync(folder)) throw error
  }
}
