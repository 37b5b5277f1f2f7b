import { readdirSync, readFileSync } from 'node:fs'
import { CODES } from '../../../node/notices/codes.ts'

type Kind = 'error' | 'notice' | 'http' | 'waiting' | 'headline' | 'trouble'
type Reason = 'change-refused' | 'transfer-failed'

/** Something that a user can get, such as `error no-space`. */
export type Key = `${Kind | Reason} ${string}`

type Entry = readonly [Key, text: string]

const read = (path: string): string => readFileSync(path, 'utf8')

/** A page from one of its headings on. */
function pageFrom(page: string, heading: string): string {
  const [, rest] = read(`docs/${page}.md`).split(`${heading}\n`)
  if (rest === undefined) throw new Error(`docs/${page}.md lacks the heading "${heading}"`)
  return rest
}

const found = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map(([, first]) => first!)

/** The rows of a page's tables whose header matches, as cells. */
const rowsOf = (text: string, header: RegExp): string[][] =>
  found(text, /((?:^\|.*\n)+)/gm)
    .filter((table) => header.test(table.split('\n')[0]!))
    .flatMap((table) => table.trim().split('\n').slice(2))
    .map((row) => row.split('|').slice(1, -1))
    .map((cells) => cells.map((cell) => cell.trim()))

const codesOf = (kind: Kind | Reason, page: string, header: RegExp, column = 0): Entry[] =>
  rowsOf(read(`docs/${page}.md`), header).flatMap((cells) =>
    found(cells[column]!, /`([\w-]+)`/g).map((code): Entry => [`${kind} ${code}`, cells.join(' ')]),
  )

/** Each row and each section of troubleshooting. A row goes by its symptom, without the codes after the colon. */
function troubles(page: string): Entry[] {
  const rows = rowsOf(page, /what to do/).map(([symptom, ...rest]): Entry => {
    const name = /^\d$/.test(symptom!) ? `exit code ${symptom}` : symptom!.split(/: |, `/)[0]!
    return [`trouble ${name}`, rest.join(' ')]
  })
  const sections = found(page, /^### ((?:.*\n(?!##))+.*)/gm)
  return [...rows, ...sections.map((text): Entry => [`trouble ${text.split('\n')[0]}`, text])]
}

/** What the manual says about each key. */
export const manual: ReadonlyMap<Key, string> = [
  ...codesOf('error', 'reference/errors', /^\| error +\| code/, 1),
  ...codesOf('http', 'reference/errors', /^\| status/, 1),
  ...codesOf('transfer-failed', 'reference/errors', /TransferFailed/),
  ...codesOf('change-refused', 'reference/errors', /ChangeRefused/),
  ...codesOf('notice', 'reference/log-events', /^\| event/),
  ...codesOf('waiting', 'reference/replicas', /^\| `code`/),
  ...troubles(read('docs/operate/troubleshooting.md')),
  ...troubles(pageFrom('store/operating', '## Troubleshoot the store')),
].reduce((all, [key, text]) => all.set(key, (all.get(key) ?? '') + text), new Map<Key, string>())

/** The headlines of `rxraft status` and the dashboard, with `…` for what varies. Outages go by their cause. */
export const headlines: readonly string[] = ['health', 'outages', 'clusters']
  .map((name) =>
    read(`extensions/admin/overview/view/${name}.ts`).replace(/\$\{[^}]*\}(?: \$\{[^}]*\})*/g, '…'),
  )
  .flatMap((source) => [
    ...found(source, /state\(\s*'\w+',\s*(['`].*?['`]),/g),
    ...found(source, /(?:headline|cause)(?::| =) (.*)/g),
  ])
  .flatMap((code) => found(code, /['`](.*?)['`]/g))
  .filter((headline) => !headline.endsWith(' refused.'))

/** Every key that the source or the manual knows. */
export function allKeys(): Key[] {
  const sources = [
    'lib',
    'operators',
    'node',
    'adapters',
    'extensions/coordination',
    'extensions/replica',
    'extensions/admin',
    'kv',
    'cli',
  ]
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((it) => `${folder}/${it}`),
    )
    .filter((path) => path.endsWith('.ts'))
    .map(read)
    .join('\n')
  const as = (kind: Kind, codes: readonly string[]) => codes.map((it): Key => `${kind} ${it}`)
  return [
    ...new Set([
      ...manual.keys(),
      ...as('error', found(sources, /readonly code(?:: string)? = '([a-z-]+)'/g)),
      ...as(
        'http',
        found(sources, /(?:(?:refuse|problem)\(\s*\d{3},|unavailable\()\s*'([a-z-]+)'/g),
      ),
      ...as('notice', Object.keys(CODES)),
      ...as('waiting', found(read('extensions/replica/rules/waiting.ts'), /^ {4}\| '([a-z-]+)'/gm)),
      ...as('headline', headlines),
    ]),
  ]
}
