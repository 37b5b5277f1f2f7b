import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, describe, it } from 'vitest'
import { lacksBrowser, useBrowser } from './browser/dashboard.ts'
import { addDriver, emptyApplication, installPackage } from './installed.ts'
import { operateShop } from './operateShop.ts'

const folder = mkdtempSync(join(tmpdir(), 'rxraft-install-'))
afterAll(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))

describe.skipIf(lacksBrowser)('an Express application with the packed package', () => {
  const app = emptyApplication(join(folder, 'packed'))
  const open = useBrowser()

  beforeAll(async () => {
    await installPackage(app)
    addDriver(app)
    symlinkSync(resolve('node_modules/express'), join(app, 'node_modules/express'), 'junction')
  }, 300_000)

  it.each(['reducer', 'coordination', 'SQLite'])(
    'shows its dashboard, and returns from a backup after losing all disks: %s',
    (kind) => operateShop(app, kind, open),
  )
})
