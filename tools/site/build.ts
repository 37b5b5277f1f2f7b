// Builds the manual, the API reference and the playground into `tools/site/dist`.
// `--base /rxraft/` names the path below which a host serves them.

import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import { deadLinks } from './deadLinks.ts'
import { homePage } from './home.ts'
import { sidebarsOf } from './navigation.ts'
import { collectPages } from './pages.ts'

const PAGES = 'tools/site/pages'
const OUT = 'tools/site/dist'
const EXPORTS = 'docs/reference/exports.md'

const { values } = parseArgs({ options: { base: { type: 'string', default: '/' } } })
const base = `/${values.base}/`.replace(/\/+/g, '/')
const { version, description } = JSON.parse(readFileSync('package.json', 'utf8')) as {
  version: string
  description: string
}

/** Ends the build if the command fails, which has then printed why. */
function run(command: string, cwd = '.'): void {
  // With another NODE_ENV, as under a test, VitePress would publish a build for development.
  const env = { ...process.env, NODE_ENV: 'production' }
  const { status } = spawnSync(command, { cwd, env, shell: true, stdio: 'inherit' })
  if (status !== 0) process.exit(status ?? 1)
}

function write(path: string, contents: string | Buffer): void {
  mkdirSync(dirname(join(PAGES, path)), { recursive: true })
  writeFileSync(join(PAGES, path), contents)
}

const files = new Map([...collectPages('.'), ['index.md', homePage()]])
rmSync(PAGES, { recursive: true, force: true })
for (const [path, contents] of files) write(path, contents)

// VitePress copies the folder `public` as it is.
run(`npm run --silent docs -- ${PAGES}/public/api --manual "${base}" --index ${PAGES}/${EXPORTS}`)
// A link to the folder `playground` would become a page of that name.
run(
  `npm run --silent playground:build -- ${PAGES}/public/play --manual "${base}docs/guide/testing.html#try-faults-in-the-playground"`,
)
write('public/icon.svg', readFileSync('tools/site/icon.svg'))
write('public/font-licence.txt', readFileSync('extensions/admin/ui/fonts/LICENSE.txt'))
write('site.json', JSON.stringify({ base, version, description, sidebar: sidebarsOf(files) }))

// VitePress has a package of its own, so that `npm install` of rxraft never fetches it.
run('npm install --include=dev --ignore-scripts --no-audit --no-fund --no-save', 'tools/site')
run('npm run --silent build', 'tools/site')

const built = [...files.keys()].filter((path) => path.endsWith('.md'))
const dead = deadLinks(
  OUT,
  base,
  built.map((path) => path.replace(/md$/, 'html')),
)
for (const link of dead) console.error(`dead link in ${link}`)
if (dead.length > 0) process.exitCode = 1
else console.log(`The site is in ${OUT}. To look at it, run: npm run site:preview`)
