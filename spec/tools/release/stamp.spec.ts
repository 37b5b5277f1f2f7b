import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { removeDirectory } from '../../support/removeDirectory.ts'

const WORKFLOW = {
  GITHUB_SERVER_URL: 'https://git.example',
  GITHUB_REPOSITORY: 'owner/rxraft',
  GITHUB_REF_NAME: 'v1.2.3',
}

function stamp(variables: object, changelog = '## 1.2.3\n') {
  const cwd = mkdtempSync(join(tmpdir(), 'rxraft-stamp-'))
  onTestFinished(() => removeDirectory(cwd))
  writeFileSync(join(cwd, 'package.json'), '{"version":"1.2.3"}')
  writeFileSync(join(cwd, 'CHANGELOG.md'), changelog)
  copyFileSync('README.md', join(cwd, 'README.md'))
  const options = { cwd, env: { ...WORKFLOW, ...variables }, encoding: 'utf8' } as const
  const { status, stderr } = spawnSync(
    process.execPath,
    [resolve('tools/release/stamp.js')],
    options,
  )
  const read = (file: string) => readFileSync(join(cwd, file), 'utf8')
  const manifest: unknown = JSON.parse(read('package.json'))
  return { status, stderr, manifest, readme: read('README.md') }
}

it('takes the links of the published package from the workflow', () => {
  expect(stamp({}).manifest).toEqual({
    version: '1.2.3',
    repository: { type: 'git', url: 'git+https://git.example/owner/rxraft.git' },
    homepage: 'https://git.example/owner/rxraft#readme',
    bugs: { url: 'https://git.example/owner/rxraft/issues' },
  })
})

it('publishes a README that installs from npm', () => {
  const { readme } = stamp({})
  expect(readme).toContain('npm install rxraft rxjs@7')
  expect(readme).not.toMatch(/not on npm|PATH\/TO/)
})

it.each([
  ['a tag of another version', { GITHUB_REF_NAME: 'v1.2.4' }, undefined, 'push the tag v1.2.3'],
  ['an unknown repository', { GITHUB_REPOSITORY: '' }, undefined, 'GITHUB_REPOSITORY is not set'],
  ['a version without a changelog', {}, '## Unreleased\n', 'add the section "## 1.2.3"'],
])('refuses to publish %s', (_, variables, changelog, advice) => {
  const { status, stderr, manifest } = stamp(variables, changelog)
  expect([status, manifest]).toEqual([1, { version: '1.2.3' }])
  expect(stderr).toContain(advice)
})
