import { diagramOf, grouped, latest, marblesIn, type Marble } from './marbles.ts'
import { settingsOf, type Run, type ServerRun } from './run.ts'
import { SLOW_MS, usedRowsOf, type RowName } from './scenario.ts'

/** A line `const name = call('diagram')`. */
interface Line {
  readonly name: string
  readonly diagram: string
  readonly call?: string
  readonly more?: string
}

/** A stream of the test, as code, with the letters that it emits. */
interface Expectation {
  readonly name: string
  readonly stream: string
  readonly letters: readonly Marble[]
}

const OPTIONS = ['partitions$', 'cuts$', 'crash$', 'restart$', 'storage']

/** Writes a vitest file that expects what happened in the run. */
export function testOf(run: Run, title: string): string {
  // A cluster refuses a row of restarts that finds no server down.
  const hasRestart = run.servers.some(({ running }) => running.slice(1).some(({ value }) => value))
  const inputs = usedRowsOf(run.scenario)
    .filter((name) => name !== 'restart' || hasRestart)
    .map((name) => inputOf(name, run.scenario.rows[name]!))
  const checks = expectationsOf(run).map((expectation) => checkOf(expectation, run.length))
  const lines: Line[] = [
    ...inputs,
    { name: 'leader', diagram: leaderDiagram(run) },
    ...checks.flatMap(({ line }) => line ?? []),
    { name: 'end$', call: 'hot', diagram: `${'-'.repeat(run.length)}|` },
  ]
  const options = [
    ...inputs.map(({ name }) => name).filter((name) => OPTIONS.includes(name)),
    ...Object.entries(settingsOf(run.scenario)).map(
      ([name, value]) => `${name}: ${JSON.stringify(value).replaceAll('"', "'")}`,
    ),
  ]
  const given = options.length > 0 ? `, { ${options.join(', ')} }` : ''
  const body = [
    '// A column is 1 ms. The leader is the one that most servers know, and n is nobody.',
    ...aligned(lines, run.length),
    '',
    `const servers = cluster(${run.scenario.size}${given})`,
    ...callsOf(run),
    '',
    'expectLeader(servers).toBe(leader)',
    ...checks.map(({ code }) => code),
    'servers.connect(end$)',
  ]
    .join('\n')
    .replace(/^(?=.)/gm, '    ')
  return `${importsOf(body)}

it('${title}', () => {
  const testScheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected))
  testScheduler.run(({ hot }) => {
${body}
  })
})
`
}

function inputOf(row: RowName, diagram: string): Line {
  switch (row) {
    case 'network':
      return { name: 'partitions$', call: 'network', diagram }
    case 'cuts':
      return { name: 'cuts$', call: 'cuts', diagram }
    case 'slow':
      return { name: 'storage', call: 'slowDisks', diagram, more: `, ${SLOW_MS}` }
    default:
      return { name: streamOf(row), call: 'hot', diagram }
  }
}

const streamOf = (row: RowName): string =>
  `${row.replace(/-(.)/, (_, id: string) => id.toUpperCase())}$`

/** Puts the first columns of all diagrams one above the other. */
function aligned(lines: readonly Line[], length: number): string[] {
  const startOf = ({ name, call }: Line) => `const ${name} = ${call ? `${call}(` : ''}'`
  const width = Math.max(...lines.map((line) => startOf(line).length))
  return lines.map((line) => {
    const end = line.call ? `'${line.more ?? ''})` : "'"
    return startOf(line).padEnd(width) + line.diagram.padEnd(length, '-') + end
  })
}

function callsOf({ scenario, servers }: Run): string[] {
  const rows = usedRowsOf(scenario)
  const proposals = rows.filter((row) => row.startsWith('to-'))
  const subscriptions = proposals.map(
    (row) => `${streamOf(row)}.subscribe(proposeAt('${row.slice(3)}'))`,
  )
  return [
    ...(rows.includes('snapshot') ? [SNAPSHOT] : []),
    ...(servers.some(({ restores }) => restores.length > 0) ? [RESTORED] : []),
    ...(rows.includes('add') || rows.includes('remove') ? [CHANGE] : []),
    ...(proposals.length > 0 ? [PROPOSE, ...subscriptions] : []),
  ]
}

const SNAPSHOT = `const snapshotAt = (id: string) =>
  servers.node(id).snapshot().pipe(map(() => id), catchError(() => EMPTY))`

const RESTORED = `const restoredBy = (id: string) => servers.watch(id, (node) => node.restored$).pipe(map(() => id))`

const CHANGE = `const change = (id: string, plan: MembershipChange) =>
  servers.leaders$.pipe(
    take(1),
    mergeMap(([leader = id]) => servers.node(leader).change(plan)),
    mergeMap(({ type }) => (type === 'done' ? [id] : [])),
    catchError(() => EMPTY),
  )`

const PROPOSE = `const commitsOf = (id: string) =>
  servers.watch(id, (node) => node.commits$).pipe(map(({ command }) => command))
const acked$ = new Subject<unknown>()
const proposeAt = (id: string) => (command: string) =>
  servers.node(id).submit(command, { applied: () => acked$.next(command), failed: () => {} })`

function expectationsOf({ scenario, servers, results }: Run): Expectation[] {
  const succeeded = (prefix: string): Marble[] =>
    results
      .filter(({ row, error }) => row.startsWith(prefix) && error === undefined)
      .map(({ at, letter }) => ({ at, text: letter }))
  const ofRow = (row: RowName, name: string, call: string): Expectation[] =>
    scenario.rows[row] === undefined
      ? []
      : [{ name, stream: `${streamOf(row)}.pipe(mergeMap(${call}))`, letters: succeeded(row) }]
  const restores = ({ id, restores }: ServerRun): Expectation => ({
    name: `restoredBy${id.toUpperCase()}`,
    stream: `restoredBy('${id}')`,
    letters: restores.map(({ at }) => ({ at, text: id })),
  })
  const commits = ({ id, commits }: ServerRun): Expectation => ({
    name: `commitsOf${id.toUpperCase()}`,
    stream: `commitsOf('${id}')`,
    letters: commits.map(({ at, value }) => ({ at, text: String(value.command) })),
  })
  const acked = { name: 'acked', stream: 'acked$', letters: succeeded('to-') }
  const hasCommands = usedRowsOf(scenario).some((row) => row.startsWith('to-'))
  return [
    ...(hasCommands ? [acked, ...servers.map(commits)] : []),
    ...ofRow('snapshot', 'snapshotted', 'snapshotAt'),
    ...servers.filter((server) => server.restores.length > 0).map(restores),
    ...ofRow('add', 'added', '(id) => change(id, { voters: [id] })'),
    ...ofRow('remove', 'removed', '(id) => change(id, { remove: [id] })'),
  ]
}

/** No column can show a letter within the width of a group. The test then checks the order alone. */
function checkOf(
  { name, stream, letters }: Expectation,
  length: number,
): { line?: Line; code: string } {
  const marbles = grouped(letters)
  const diagram = diagramOf(marbles)
  if (marblesIn(diagram).every(({ at }, i) => at === marbles[i]!.at)) {
    return { line: { name, diagram }, code: `expectStream(${stream}).toBe(${name})` }
  }
  const all = `[...'${letters.map(({ text }) => text).join('')}']`
  const buffered = `${stream}.pipe(bufferTime(${length}), take(1))`
  return { code: `expectStream(${buffered}).toBe('${length}ms x', { x: ${all} })` }
}

/** The leader that more than half of all servers know, as `expectLeader` draws it. */
function leaderDiagram({ servers, length }: Run): string {
  const leaders = Array.from({ length }, (_, at) => {
    const known = servers
      .filter(({ running }) => latest(running, at)?.value)
      .map(({ leaders }) => latest(leaders, at)?.value?.id)
    const isKnown = ({ id }: ServerRun) =>
      known.filter((it) => it === id).length > servers.length / 2
    return servers.find(isKnown)?.id ?? 'n'
  })
  return leaders.map((id, at) => (id === (leaders[at - 1] ?? 'n') ? '-' : id)).join('')
}

function importsOf(body: string): string {
  const from = (source: string, names: string, keyword = 'import'): string[] => {
    const used = names.split(' ').filter((name) => new RegExp(`\\b${name}[()<]`).test(body))
    return used.length > 0 ? [`${keyword} { ${used.join(', ')} } from '${source}'`] : []
  }
  return [
    ...from('rxjs', 'bufferTime catchError EMPTY map mergeMap Subject take'),
    "import { TestScheduler } from 'rxjs/testing'",
    ...from('rxraft', 'MembershipChange', 'import type'),
    ...from('rxraft/testing', 'cluster cuts expectLeader expectStream network slowDisks'),
    "import { expect, it } from 'vitest'",
  ].join('\n')
}
