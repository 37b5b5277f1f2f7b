import { appendFileSync, mkdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { importsOf, PRODUCT, sourcesIn } from './imports.ts'

const DECLARATION = /(?<=^export (?:async |abstract )?(?:const|function\*?|class) )[\w$]+/gm

/** Exports each value that has moved from its former file too, because specs import the sources by their paths. */
export function forwardMovedValues(root: string): void {
  const files = PRODUCT.flatMap((folder) => sourcesIn(root, folder))
  const texts = new Map(files.map((file) => [file, readFileSync(join(root, file), 'utf8')]))
  const declared = new Map([...texts].map(([file, text]) => [file, text.match(DECLARATION)]))
  const importers = ['spec', 'tools'].flatMap((folder) => sourcesIn(root, folder))
  const wanted = importers.flatMap((file) => importsOf(root, file))
  for (const { name, from } of new Map(
    wanted.map((it) => [`${it.from} ${it.name}`, it]),
  ).values()) {
    const text = texts.get(from)
    const mayExport = name === '*' || declared.get(from)?.includes(name) || isListed(name, text)
    if (text !== undefined && mayExport) continue
    const homes = files.filter((file) => declared.get(file)?.includes(name))
    const home =
      (name === '*' ? files : homes).find((file) => basename(file) === basename(from)) ?? homes[0]
    const names = name === '*' ? '*' : `{ ${name} }`
    // A value that is gone fails only the tests that use it.
    const line = home && `export ${names} from ${JSON.stringify(join(root, home))}\n`
    mkdirSync(dirname(join(root, from)), { recursive: true })
    appendFileSync(join(root, from), line ?? '')
  }
}

const isListed = (name: string, text = ''): boolean =>
  /^export \* from/m.test(text) ||
  (text.match(/^export (?:const )?[{[][^}\]]*/gm) ?? []).some((list) =>
    list.split(/[^\w$]+/).includes(name),
  )
