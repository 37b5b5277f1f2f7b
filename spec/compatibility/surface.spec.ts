import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { LAST_RELEASE, sourcesOf } from '../../tools/rig/released.ts'

/** Lists each export and option with its place, such as `rxraft > type Awaited > read() > timeout`. */
function namesIn(root: string): string[] {
  const text = readFileSync(join(root, 'spec/architecture/surface.txt'), 'utf8')
  return text.split('\n\n').flatMap((section) => {
    const [entry, ...exports] = section.trim().split(/\n {2}(?=\S)/)
    if (entry === 'rxraft/internal') return []
    return exports.flatMap((lines) => {
      const [head = '', ...lists] = lines.split(/\n {4}(?=\S)/)
      if (head.endsWith('(internal)')) return []
      const name = `${entry} > ${head.replace(' (deprecated)', '')}`
      const options = lists.flatMap((list) => {
        const [label, ...names] = list.replaceAll('(deprecated)', '').split(/:?\s+/)
        return names.map((option) => `${name} > ${label} > ${option}`)
      })
      return [name, ...options]
    })
  })
}

it(`every export and option of ${LAST_RELEASE} still exists`, () => {
  const [old, today] = [namesIn(sourcesOf(LAST_RELEASE)), new Set(namesIn('.'))]
  expect(old).toContain('rxraft > value raft > options > pureQueries')
  expect(old.filter((name) => !today.has(name))).toEqual([])
})
