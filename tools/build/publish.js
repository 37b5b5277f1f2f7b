// Runs before `npm publish` in a clone, which packs the working tree instead of the commit that `check:release` checks.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

const { repository } = JSON.parse(readFileSync('package.json', 'utf8'))
if (repository === undefined)
  refuse(
    'package.json has no "repository": add its address with `npm pkg set repository.type=git repository.url=git+URL`, so that npm can follow the links of the README',
  )

const changes = execFileSync('git', ['status', '--porcelain'], { encoding: 'utf8' })
if (changes !== '')
  refuse(`${changes}These changes would be published unchecked: commit or remove them`)

function refuse(message) {
  console.error(message)
  process.exit(1)
}
