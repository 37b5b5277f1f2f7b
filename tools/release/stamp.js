// Prepares a checkout for npm, in the workflow `publish`. Provenance needs the address of the repository that builds the package.
import { readFileSync, writeFileSync } from 'node:fs'

const manifest = JSON.parse(readFileSync('package.json', 'utf8'))
const { version } = manifest
const home = `${variable('GITHUB_SERVER_URL')}/${variable('GITHUB_REPOSITORY')}`
const tag = variable('GITHUB_REF_NAME')

if (tag !== `v${version}`)
  refuse(`the tag is ${tag}, but package.json has version ${version}: push the tag v${version}`)
if (!readFileSync('CHANGELOG.md', 'utf8').split(/\r?\n/).includes(`## ${version}`))
  refuse(`CHANGELOG.md does not describe this version: add the section "## ${version}"`)

const links = {
  repository: { type: 'git', url: `git+${home}.git` },
  homepage: `${home}#readme`,
  bugs: { url: `${home}/issues` },
}
writeFileSync('package.json', `${JSON.stringify({ ...manifest, ...links }, undefined, 2)}\n`)

// npm shows the README, where this paragraph would be wrong.
const paragraphs = readFileSync('README.md', 'utf8').split('\n\n')
writeFileSync('README.md', paragraphs.filter((it) => !it.includes('not on npm yet')).join('\n\n'))

function variable(name) {
  return process.env[name] || refuse(`${name} is not set: run this script in GitHub Actions`)
}

function refuse(message) {
  console.error(message)
  process.exit(1)
}
