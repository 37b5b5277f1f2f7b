import { createHash } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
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

/** Packs the package once for each state of its files, so that all specs share the tarball. */
export async function packed(): Promise<Packed> {
  const folder = join(CACHE, stateOfFiles())
  if (!existsSync(folder)) await packInto(folder)
  const report = readFileSync(join(folder, 'report.json'), 'utf8')
  const [made] = JSON.parse(report) as [{ filename: string; files: Packed['files'] }]
  return { path: join(folder, made.filename), files: made.files }
}

/** Hashes the name and time of each file that npm may pack. */
function stateOfFiles(): string {
  const { files } = JSON.parse(readFileSync('package.json', 'utf8')) as { files: string[] }
  const roots = [
    'package.json',
    'README.md',
    'LICENSE',
    ...files.filter((path) => !path.startsWith('!')),
  ]
  return createHash('sha256').update(roots.flatMap(statesIn).join()).digest('hex').slice(0, 16)
}

/** Examples write these folders while other specs run, and npm leaves them out. */
const UNPACKED = ['data', 'node_modules']

function statesIn(path: string): string[] {
  const stats = statSync(path, { throwIfNoEntry: false })
  if (!stats?.isDirectory()) return [`${path} ${stats?.mtimeMs}`]
  const names = readdirSync(path).filter((name) => !UNPACKED.includes(name))
  return names.sort().flatMap((name) => statesIn(join(path, name)))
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
