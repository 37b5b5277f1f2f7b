import { readFileSync } from 'node:fs'
import { hashOf } from '../playground/model/link.ts'
import { READY } from '../playground/model/ready.ts'

/** Fills in `home.md`. Its sample is the README's first, which a test runs. */
export function homePage(): string {
  const [sample] = /^```ts\b[^]*?^```/m.exec(readFileSync('README.md', 'utf8'))!
  const { scenario } = READY.find(({ name }) => name === 'A leader is cut off')!
  return readFileSync('tools/site/home.md', 'utf8')
    .replaceAll('%SCENARIO%', hashOf(scenario))
    .replace('%SAMPLE%', () => sample)
}
