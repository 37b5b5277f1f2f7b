import type { Environment } from '../harness/server.ts'
import { PAGE_CASES, type Figure, type PageCase } from '../pages/cases.ts'
import { Site } from '../pages/site.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Effort, Suite } from '../suite.ts'

const RIVAL = 'Socket.IO'

export const pages: Suite = {
  name: 'pages',
  about: 'open pages with a live list each, compared with Socket.IO and a room for each user',
  onlyNamed: true,
  run: async (effort, environment, print) => {
    const found: Result[] = []
    for (const count of effort.pages)
      for (const isBehindNginx of [false, true])
        for await (const results of runCases(count, isBehindNginx, effort, environment)) {
          print(formatResults(results))
          found.push(...results)
        }
    return found
  },
}

async function* runCases(
  count: number,
  isBehindNginx: boolean,
  effort: Effort,
  environment: Environment,
): AsyncGenerator<Result[]> {
  const cases = PAGE_CASES.filter(
    (it) => effort.cases.includes(it.name) && Boolean(it.isBehindNginx) === isBehindNginx,
  )
  if (cases.length === 0) return
  const [theirs, ours] = [
    new Site(RIVAL, count, environment),
    new Site('rxraft', count, environment),
  ]
  try {
    for (const site of [theirs, ours])
      await (isBehindNginx ? site.openBehindNginx() : site.openAlone())
    for (const pageCase of cases) yield await compare(pageCase, theirs, ours, effort)
  } finally {
    await Promise.all([theirs.stop(), ours.stop()])
  }
}

/** The systems take turns, so that a slow moment of the host affects both. */
async function compare(pageCase: PageCase, theirs: Site, ours: Site, effort: Effort) {
  const { name, isPassive, maxRuns = Infinity } = pageCase
  for (const site of [theirs, ours]) await pageCase.warmUp?.(site, effort)
  const runs: [theirs: Figure[], ours: Figure[]][] = []
  while (runs.length < Math.min(effort.runs, maxRuns)) {
    const first = pageCase.measure(theirs, effort)
    if (!isPassive) await first
    runs.push(await Promise.all([first, pageCase.measure(ours, effort)]))
  }
  return runs[0]![0].flatMap(([metric, , unit, atMost], i) => {
    const quantityOf = (system: string, side: 0 | 1) => ({
      suite: 'pages',
      case: `${system}, ${ours.pages} pages`,
      metric: `${name}: ${metric}`,
      unit,
      values: runs.map((run) => run[side][i]![1]),
    })
    const rival = quantityOf(RIVAL, 0)
    const baseline = { name: RIVAL, values: rival.values }
    const aim = atMost === undefined ? undefined : { atMost }
    return [summarize(rival), summarize({ ...quantityOf('rxraft', 1), baseline, aim })]
  })
}
