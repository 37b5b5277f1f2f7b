// Prints `N passed, N failed[, N skipped]` from vitest's JSON reports. A file that could not even be
// loaded counts as one failure. So does a run that left no report, and each line of the file `FAILED`.
// The failures stand just before that line, because a reader of a long log may get only its end.
import { existsSync, readFileSync } from 'node:fs'
import { relative } from 'node:path'

const SHOWN_FAILURES = 10
const SHOWN_LINES = 8

const hasFailed = ({ status }) => status === 'failed'

/** Vitest reports these as skipped, but they belong to a tier that this run does not count. */
function isOfOtherTier(path, { status, tags }) {
  if (status !== 'skipped') return false
  const isLong = tags.includes('long')
  const isInRun = path.endsWith('test-long.json') ? isLong || tags.includes('search') : !isLong
  return !isInRun || tags.includes('release')
}

function failuresOf(file) {
  const path = relative('.', file.name)
  const tests = file.assertionResults.filter(hasFailed)
  if (tests.length === 0) return [{ name: path, message: file.message }]
  return tests.map((test) => ({
    name: `${path} > ${test.fullName}`,
    message: test.failureMessages.join('\n'),
  }))
}

const failures = []
let [passed, skipped] = [0, 0]
for (const path of process.argv.slice(2)) {
  if (!existsSync(path) || readFileSync(path).length === 0) {
    failures.push({ name: path, message: 'The run left no report.' })
    continue
  }
  const report = JSON.parse(readFileSync(path, 'utf8'))
  failures.push(...report.testResults.filter(hasFailed).flatMap(failuresOf))
  passed += report.numPassedTests
  skipped += report.numPendingTests + report.numTodoTests
  const tests = report.testResults.flatMap((file) => file.assertionResults)
  skipped -= tests.filter((test) => isOfOtherTier(path, test)).length
}

const { FAILED = '', STATUS = '0' } = process.env
// Vitest leaves unhandled errors out of its report.
if (STATUS !== '0' && failures.length === 0)
  failures.push({ name: 'a run of tests', message: 'Look for "Unhandled" in the output above.' })
const commands = existsSync(FAILED) ? readFileSync(FAILED, 'utf8').split('\n').filter(Boolean) : []
failures.push(...commands.map((name) => ({ name, message: 'Its output is above.' })))

for (const { name, message } of failures.slice(0, SHOWN_FAILURES)) {
  console.log(`FAIL ${name}`)
  for (const line of message.split('\n', SHOWN_LINES)) console.log(`  ${line.slice(0, 1_000)}`)
}
const failed = failures.length
console.log(`${passed} passed, ${failed} failed` + (skipped > 0 ? `, ${skipped} skipped` : ''))
process.exitCode = failed > 0 || passed === 0 ? 1 : 0
