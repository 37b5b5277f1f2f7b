import { mkdtempSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Keyv } from 'keyv'
import { combine, partsOf } from 'rxraft'
import { replica } from 'rxraft/replica'
import * as vitest from 'vitest'
import { expiring } from '../../examples/recipes/expiring.ts'
import { keyvStore } from '../../examples/recipes/keyvStore.ts'
import { emptyApplication } from '../e2e/installed.ts'
import { npm } from '../e2e/npm.ts'
import { removeDirectory } from '../support/removeDirectory.ts'

const root = mkdtempSync(join(tmpdir(), 'rxraft-keyv-'))
const tools = emptyApplication(join(root, 'tools'))
// Not in `devDependencies`: the suite depends on sqlite3, which has an install script.
await npm(tools, 'install', '--ignore-scripts', '@keyv/test-suite@2.1.2', 'keyv@5')
const suite = createRequire(join(tools, 'index.js'))('@keyv/test-suite') as {
  default(test: typeof vitest, keyv: typeof Keyv, store: () => unknown): void
}

const machine = combine({ expiring })
const node = await replica({ machine, directory: join(root, 'data'), strict: true })
vitest.afterAll(async () => {
  await node.leave()
  await removeDirectory(root)
})

suite.default(vitest, Keyv, () => keyvStore(partsOf(node, machine).expiring))
