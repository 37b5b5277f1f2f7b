import type { Consistency, QueryOptions } from 'rxraft'
import { refuse } from './replies.ts'

/** All query parameters of the API. */
const KNOWN = [
  'ttl',
  'consistency',
  'within',
  'at-least',
  'prefix',
  'after',
  'limit',
  'from',
  'force',
]

/** Names that other stores use for the time to live. */
const TTL_SYNONYMS = ['ex', 'expire', 'expires', 'expiry', 'lease', 'lifetime', 'maxage']

/**
 * Refuses names that look like misspelt parameters. If `?TTL=2` were ignored, a lock would never
 * expire. Other unknown names pass, such as those that bypass caches.
 */
export function checkParameterNames(params: URLSearchParams): void {
  for (const name of params.keys()) {
    const meant = KNOWN.includes(name) ? undefined : suggestionFor(name)
    if (meant === undefined) continue
    throw refuse(400, 'bad-parameter', `unknown parameter "${name}": did you mean ${meant}?`)
  }
}

/** Parameters of the writes that have any. A path that ends in a slash takes everything below it. */
const OF_WRITES: Readonly<Record<string, readonly string[]>> = {
  'PUT /kv/': ['ttl'],
  'POST /members': ['force'],
  'DELETE /members/': ['force'],
  'DELETE /jobs': ['queue', 'id'],
  'POST /jobs/retry': ['queue', 'id'],
  'POST /jobs/retry-all': ['queue'],
  'POST /jobs/remove-all': ['queue', 'state'],
  'POST /schedules/run': ['queue', 'name'],
  'DELETE /schedules': ['queue', 'name'],
}

/**
 * Returns a warning that names the parameters which a write ignores. Programs have always been free
 * to send them, so only those that ask for an expiry are refused: a lock would stay for ever.
 */
export function checkWriteParameters(route: string, params: URLSearchParams): string | undefined {
  const known = OF_WRITES[route] ?? []
  const unknown = [...new Set(params.keys())].filter((name) => !known.includes(name))
  if (unknown.length === 0) return undefined
  const expiry = known.includes('ttl') && !params.has('ttl') ? unknown.find(isExpiry) : undefined
  if (expiry !== undefined)
    throw refuse(400, 'bad-parameter', `unknown parameter "${expiry}": did you mean ttl?`)
  // The text goes into a header, too.
  const names = unknown.slice(0, 5).map((name) => `"${encodeURIComponent(name).slice(0, 40)}"`)
  const expected = known.length === 0 ? 'no parameters' : known.join(' and ')
  return `ignored ${names.join(', ')}: this request takes ${expected}`
}

const isExpiry = (name: string): boolean =>
  /(^|[^a-z])p?ttl|Ttl|TTL|[Ee]xpir|EXPIR/.test(name) || lettersOf(name) === 'timetolive'

function suggestionFor(name: string): string | undefined {
  const plain = lettersOf(name)
  if (TTL_SYNONYMS.includes(plain)) return 'ttl'
  return KNOWN.find((known) => resembles(lettersOf(known), plain))
}

const lettersOf = (name: string): string => name.toLowerCase().replace(/[^a-z]/g, '')

/** Whether two words have the same letters, or differ in at most a third of them. */
const resembles = (known: string, given: string): boolean =>
  [...known].sort().join('') === [...given].sort().join('') ||
  isNear(known, given, Math.floor(known.length / 3))

/** Whether at most `edits` insertions, deletions or replacements turn `a` into `b`. */
function isNear(a: string, b: string, edits: number): boolean {
  if (a === b) return true
  if (edits === 0) return false
  let same = 0
  while (a[same] === b[same]) same++
  const [startOfA, startOfB] = [a.slice(same), b.slice(same)]
  const [restOfA, restOfB] = [startOfA.slice(1), startOfB.slice(1)]
  const ways = [
    [restOfA, startOfB],
    [startOfA, restOfB],
    [restOfA, restOfB],
  ] as const
  return ways.some(([a, b]) => isNear(a, b, edits - 1))
}

/** Reads a parameter that has a few possible values. The first one is the default. */
export function choiceParam<T extends string>(
  params: URLSearchParams,
  name: string,
  choices: readonly [T, ...T[]],
): T {
  const given = params.get(name) ?? choices[0]
  const choice = choices.find((it) => it === given)
  if (choice !== undefined) return choice
  throw refuse(400, 'bad-parameter', `${name} is "${given}": it should be ${choices.join(' or ')}`)
}

/** Consistency of a read: `consistency`, `within` or `at-least`. */
export function consistencyOf(params: URLSearchParams): Consistency {
  const given = ['consistency', 'within', 'at-least'].filter((name) => params.has(name))
  if (given.length > 1) {
    throw refuse(400, 'bad-parameter', `${given.join(' and ')} exclude each other`)
  }
  const within = integerParam(params.get('within'), 'within', 0)
  if (within !== undefined) return { within }
  const atLeast = integerParam(params.get('at-least'), 'at-least', 0)
  if (atLeast !== undefined) return { atLeast }
  return choiceParam<'linearizable' | 'stale'>(params, 'consistency', ['linearizable', 'stale'])
}

/**
 * Milliseconds that a stale read waits for a server that is starting. Clients use stale reads in
 * order not to wait.
 */
const STALE_TIMEOUT = 1_000

/** Options of a query with the consistency that the parameters ask for. */
export function queryOptionsOf(params: URLSearchParams): QueryOptions {
  const consistency = consistencyOf(params)
  return consistency === 'stale' ? { consistency, timeout: STALE_TIMEOUT } : { consistency }
}

/** Parses an integer from `min` to `max`. `undefined` if there is none. */
export function integerParam(
  text: string | null | undefined,
  name: string,
  min: number,
  max = Number.MAX_SAFE_INTEGER,
): number | undefined {
  if (text === undefined || text === null) return undefined
  const value = Number(text)
  if (/^\d+$/.test(text) && value >= min && value <= max) return value
  const expected = `it should be a whole number from ${min} to ${max}`
  throw refuse(400, 'bad-parameter', `${name} is "${text}": ${expected}`)
}
