// npm must be able to follow the links of the README on the package's page.
import { readFileSync } from 'node:fs'

const { repository } = JSON.parse(readFileSync('package.json', 'utf8'))
if (repository === undefined) {
  console.error(
    'package.json has no "repository": add its address with `npm pkg set repository.type=git repository.url=git+URL`, so that npm can follow the links of the README',
  )
  process.exitCode = 1
}
