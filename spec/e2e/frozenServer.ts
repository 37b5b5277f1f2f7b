import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { waitForDirectory } from 'rxraft/storage/file'
import * as today from '../../tools/rig/library.ts'
import type { Library, Release } from '../../tools/rig/released.ts'
import { Server, type Release as Deploy } from '../adapters/machine/servers.ts'
import { frozen } from '../support/frozen.ts'
import { SMALL } from '../support/oldClusters.ts'
import type { network } from 'rxraft/transport/memory'

type Net = ReturnType<typeof network>

/** A server with SQLite whose log, database and folder of migrations are in one directory. */
export class DiskServer extends Server {
  override readonly path: string
  readonly log: string
  readonly folder: string

  constructor(
    directory: string,
    readonly library: Library = today,
    id = 'a',
    members = [id],
    net?: Net,
  ) {
    super(id, 'libsql', members, net)
    this.path = join(directory, `${id}.db`)
    this.log = join(directory, id)
    this.folder = join(directory, 'migrations')
    mkdirSync(this.folder, { recursive: true })
  }

  override start(deploy: Deploy = {}): Promise<void> {
    const { library } = this
    const settings = {
      storage: library.file(this.log, SMALL),
      ...(library === today && { holdLevel: true }),
      ...deploy.settings,
    }
    return super.start({ ...deploy, library, settings })
  }

  override async stop(): Promise<void> {
    await super.stop()
    await waitForDirectory(this.log)
  }

  /** Adds files to the folder, and starts with its migrations. */
  deploy(files: Record<string, string> = {}, deploy: Deploy = {}): Promise<void> {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text)
    return this.start({ migrations: this.library.migrationsIn(this.folder), ...deploy })
  }
}

/** A server of this tree, which has not started yet, on what a release has left. */
export async function frozenServer<T>(
  release: Release,
  name: string,
  write: (old: DiskServer) => Promise<T>,
) {
  const { directory, value } = await frozen(release, name, async ({ directory, library }) => {
    const old = new DiskServer(directory, library)
    return write(old).finally(() => old.stop())
  })
  return { server: new DiskServer(directory), directory, value }
}
