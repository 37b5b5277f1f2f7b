/** `npm run bench:plots`: draws the table of clients on the performance page. */
import { readFileSync, writeFileSync } from 'node:fs'
import { latencyPlot } from './latency.ts'

const PAGE = 'docs/operate/performance'

writeFileSync(`${PAGE}.svg`, latencyPlot(readFileSync(`${PAGE}.md`, 'utf8')))
console.log(`${PAGE}.svg`)
