import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { importsOf, sourcesIn } from './imports.ts'

/** The other folders of `spec` test the repository, its tools, or the protocol through its internal types. */
export const AREAS = [
  ...['operators', 'node', 'adapters', 'extensions', 'kv', 'bugs'],
  ...['lib/table', 'lib/codec', 'lib/boundary'],
]

function publicValues(root: string): Set<string> {
  const entries = readFileSync(join(root, 'spec/architecture/surface.txt'), 'utf8').split('\n\n')
  const lists = entries.filter((entry) => !entry.startsWith('rxraft/internal\n'))
  return new Set(lists.join('\n').match(/(?<=^ {2}value )\S+(?= \(deprecated\)$|$)/gm))
}

/** The specs of a checkout's quick and slow tiers that import no internal value. Their helpers may. */
export function specsOfPublicApi(root: string, area: string): string[] {
  const known = publicValues(root).add('*')
  return sourcesIn(root, `spec/${area}`)
    .filter((file) => /(?<!\.release)\.spec\.ts$/.test(file))
    .filter((file) => importsOf(root, file).every(({ name }) => known.has(name)))
}
