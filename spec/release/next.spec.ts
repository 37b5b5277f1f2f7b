import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, it } from 'vitest'
import { freePorts } from '../../bench/harness/ports.ts'
import { expectSafeEdits, HANDLER, RECIPE } from '../e2e/editing.ts'
import { emptyApplication } from '../e2e/installed.ts'
import { npm } from '../e2e/npm.ts'
import { packed } from '../support/packed.ts'
import { removeDirectory } from '../support/removeDirectory.ts'

const root = mkdtempSync(join(tmpdir(), 'rxraft-next-'))
afterAll(() => removeDirectory(root))

const NEXT = ['next@16.5.3', 'react', 'react-dom', 'typescript@6', '@types/node', '@types/react']

const ROUTE = `
  import { handle } from '../handler'
  export const GET = async ({ url }) => new Response(await handle(url))`

it('under next dev, an edit keeps the state, or names the command that it would lose', async () => {
  const app = emptyApplication(join(root, 'app'))
  await npm(app, 'install', (await packed()).path, ...NEXT)
  mkdirSync(join(app, 'app'))
  writeFileSync(join(app, 'app/route.js'), ROUTE)
  writeFileSync(join(app, 'handler.js'), HANDLER)
  writeFileSync(join(app, 'node.ts'), RECIPE)
  const next = ['node_modules/next/dist/bin/next', 'dev', '--hostname', '127.0.0.1']
  await expectSafeEdits(app, (await freePorts(1))[0]!, next)
})
