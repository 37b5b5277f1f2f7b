/** `npm run freeze`: runs the specs of stored data, and lets each release write the fixtures that it lacks. */
import { execFileSync, spawnSync } from 'node:child_process'

const search = [
  'grep',
  '--untracked',
  '-lE',
  '\\bfrozen(Into|Cluster|Server)?\\(|journeys\\.ts',
  '--',
  'spec/*.spec.ts',
]
const specs = execFileSync('git', search, { encoding: 'utf8' }).trim().split('\n')
const { status } = spawnSync('npx', ['vitest', 'run', ...specs, ...process.argv.slice(2)], {
  env: { ...process.env, FREEZE: '1' },
  stdio: 'inherit',
})
process.exitCode = status ?? 1
