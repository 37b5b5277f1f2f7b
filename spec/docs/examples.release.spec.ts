import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { compile } from '../../tools/rig/bundle.ts'

const run = promisify(execFile)

it('the example counter counts on three servers, and its process ends by itself', async () => {
  const program = compile('examples/counter.ts', { rxraft: 'sources' })
  const { stdout } = await run(process.execPath, [program])
  expect(stdout).toMatch(/[abc] leads in term \d+/)
  expect(stdout).toContain('a answered: counted to 5')
  expect(stdout).toMatch(/c says \{ count: 5 \}/)
})
