/** `npm run deploys -- [--deploys 15] [--minutes M] [--busy-host] [--poor-host]`: rolling deploys of an application without lasting disks, with one rotation of the secret. */
import { parseArgs } from 'node:util'
import { BUSY_HOST, rollingDeploys } from './run.ts'
import { ENDLESS_MS } from './traffic.ts'

const { values } = parseArgs({
  options: {
    deploys: { type: 'string' },
    minutes: { type: 'string' },
    'busy-host': { type: 'boolean' },
    'poor-host': { type: 'boolean', default: false },
  },
})
const minutes = Number(values.minutes ?? 0)
if (!(minutes >= 0 && minutes < Infinity))
  throw new Error(`--minutes is ${values.minutes}: expected a number, such as 30`)
const deploys = Number(values.deploys ?? (minutes > 0 ? 2 : 15))
if (!Number.isInteger(deploys) || deploys < 2)
  throw new Error(`--deploys is ${values.deploys}: expected 2 or more, which a rotation takes`)

const verdict = await rollingDeploys({
  deploys,
  minutes,
  isHostPoor: values['poor-host'],
  rotateAt: Math.floor(deploys / 2),
  lengthOf: (n) => (n % 10 === 9 ? ENDLESS_MS : 2_000 * (1 + (n % 8))),
  ...(values['busy-host'] === true && { options: BUSY_HOST }),
  onDeploy: (deploy, startMs) =>
    console.log(`deploy ${deploy} is done: its pods were ready after ${startMs.join(', ')} ms`),
})
console.log(JSON.stringify(verdict, undefined, 2))
if (verdict.problems.length > 0) process.exitCode = 1
