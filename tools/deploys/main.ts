/** `npm run deploys -- [--deploys 15] [--busy-host]`: rolling deploys of an application without lasting disks, with one rotation of the secret. */
import { parseArgs } from 'node:util'
import { BUSY_HOST, rollingDeploys } from './run.ts'
import { ENDLESS_MS } from './traffic.ts'

const { values } = parseArgs({
  options: { deploys: { type: 'string', default: '15' }, 'busy-host': { type: 'boolean' } },
})
const deploys = Number(values.deploys)
if (!Number.isInteger(deploys) || deploys < 2)
  throw new Error(`--deploys is ${values.deploys}: expected 2 or more, which a rotation takes`)

const verdict = await rollingDeploys({
  deploys,
  rotateAt: Math.floor(deploys / 2),
  lengthOf: (n) => (n % 10 === 9 ? ENDLESS_MS : 2_000 * (1 + (n % 8))),
  ...(values['busy-host'] === true && { options: BUSY_HOST }),
  onDeploy: (deploy) => console.log(`deploy ${deploy} of ${deploys} is done`),
})
console.log(JSON.stringify(verdict, undefined, 2))
if (verdict.problems.length > 0) process.exitCode = 1
