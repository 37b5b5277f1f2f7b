import { createHash } from 'node:crypto'
import type { CallCell, CrashCell, OfChapter } from './cells.ts'
import { CHAPTERS, type Chapter, type Step } from './chapters.ts'
import { FAULTS, type Fault } from './disk.ts'
import { CRASHES, differences, DiskModel, type Crash, type Image } from './image.ts'
import { CHANGES, type Call, type CallName, type Journal } from './journal.ts'
import type { MachineName } from './machines.ts'

/** A call of a recording that gets cells. */
export interface Site {
  readonly name: string
  readonly call: Call
  readonly step: Step
  /** Counts the equal calls of the chapter. */
  readonly nth: number
  readonly line: number
}

/** Equal calls of one step count up to this number. Later ones come from a loop. */
function repeatsOf({ name, site }: Call, step: Step): number {
  if (site.includes(' sqlite-')) return 1
  return step === 'start' && name !== 'read' && name !== 'write' ? 8 : 3
}

export function sitesOf(journal: Journal): Site[] {
  const counts = new Map<string, number>()
  const count = (key: string): number => counts.set(key, (counts.get(key) ?? 0) + 1).get(key)!
  let step: Step
  return journal.flatMap((call, line) => {
    if (call.type === 'step') step = call.name as Step
    if (call.type !== 'call' || call.path.startsWith('peer')) return []
    const inStep = `${step} ${call.site.replace('own/data/', '')}`
    const [nth, repeat] = [count(call.site), count(inStep)]
    return repeat > repeatsOf(call, step)
      ? []
      : [{ name: `${inStep} #${repeat}`, call, step, nth, line }]
  })
}

/** The folders, the secret and the ports, what a process reads of each place, and the votes. Or a database that moves. */
const OF_SHARING: Record<MachineName, RegExp> = {
  table:
    /^(list|mkdir|sync) own(\/data(\/replica-N)?)?$|^(?!close).*rxraft-processes|^read .*(identity|json)$|^(create|write|rename) .*json\.new$/,
  sqlite: /^create .*replica-N\/app\.db/,
}

/** Inside its place, a replica with `sameHost` does what the other chapters have. Its peer does what it does. */
export function isOfChapter({ machine, chapter }: OfChapter, { call, step }: Site): boolean {
  const { sameHost }: Chapter = CHAPTERS[chapter]
  return !sameHost || (step !== 'peer' && OF_SHARING[machine].test(call.site))
}

/** The calls that must not wait for Node's pool: a step, a site, and the threads that may make the call. */
const REACHED: Record<string, readonly [site: RegExp, ...threads: string[]]> = {
  "the log's append": [/^write write N\.log #/, 'worker'],
  'a vote': [/^start write N\.log #/, 'worker'],
  'a new segment': [/^grow (create|write|sync|rename) N\.log\.new #/, 'worker'],
  'the bookmark': [/ write bookmark #/, 'main', 'worker'],
  "a snapshot's write": [/^snapshot write snapshot-N\.snap\.new #/, 'worker'],
}

/** The shim must see each of those calls, and only in their threads. */
export function problemsOfReach(sites: readonly Site[]): string[] {
  return Object.entries(REACHED).flatMap(([what, [pattern, ...threads]]) => {
    const found = sites.filter(({ name }) => pattern.test(name))
    const outside = found.find(({ call }) => !threads.includes(call.thread))
    if (found.length === 0) return `${what} is not among the sites: expected ${pattern}`
    return outside
      ? `${what} is not in a ${threads.join(' or ')} thread, but in ${outside.call.thread}: ${outside.name}`
      : []
  })
}

/** Throws unless the journal explains each byte that its chapter has left. */
export function checkJournal(recording: string, journal: Journal): void {
  const replayed = new DiskModel(`${recording}/before`).replay(journal).image('own', 'kill')
  const paths = differences(replayed, new DiskModel(`${recording}/after`).image('own', 'kill'))
  if (paths.length > 0)
    throw new Error(`shim.c has missed a call that changed ${paths.join(', ')} in ${recording}`)
}

export function callCells(of: OfChapter, { name, call, step, nth }: Site): CallCell[] {
  const meets = ({ code, lasts }: Fault): boolean =>
    (lasts?.includes(call.name) ?? true) && (code === 'EMFILE' || !call.path.startsWith('/'))
  return Object.values(FAULTS)
    .filter(meets)
    .map(({ code: fault }) => ({
      ...of,
      kind: 'call',
      name: `${of.machine} ${of.chapter} ${fault} ${name}`,
      fault,
      site: call.site,
      nth,
      step,
    }))
}

/**
 * A crash before each change, and at the end. Of those that leave the same files, the last has the most to lose. Only
 * `power-cut` is repeated at the sites that are not `fresh`.
 */
export function crashCells(
  of: OfChapter,
  recording: string,
  journal: Journal,
  all: readonly Site[],
  fresh: readonly Site[],
): CrashCell[] {
  const changes: readonly CallName[] = CHANGES
  const sites = all.filter(({ call }) => changes.includes(call.name) || call.truncates)
  const model = new DiskModel(`${recording}/before`)
  const cells = new Map<string, CrashCell>()
  let replayed = 0
  for (const { name, line } of [...sites, { name: 'end', line: journal.length }]) {
    model.replay(journal.slice(replayed, (replayed = line)))
    const isFresh = name === 'end' || fresh.some((site) => site.name === name)
    for (const crash of isFresh ? (Object.keys(CRASHES) as Crash[]) : (['power-cut'] as const)) {
      const cell = { ...of, name: `${of.machine} ${of.chapter} ${crash} ${name}`, crash, line }
      cells.set(`${crash} ${hashOf(model.image('own', crash))}`, { ...cell, kind: 'crash' })
    }
  }
  return [...cells.values()]
}

function hashOf(image: Image): string {
  const hash = createHash('sha1')
  for (const [path, bytes] of image) hash.update(`${path} ${bytes?.length}`).update(bytes ?? '')
  return hash.digest('hex')
}
