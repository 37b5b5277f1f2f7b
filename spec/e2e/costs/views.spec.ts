import { combine, partsOf } from 'rxraft'
import { Table } from 'rxraft/table'
import { expect, it, vi } from 'vitest'
import { account, upTo } from '../../node/streams/support.ts'
import { lone } from '../../node/streams/views/support.ts'

const VIEWS = 200

const initial = {
  todos: Table.from<number, { user: number; n: number }>(
    upTo(4 * VIEWS).map((id) => [id, { user: id % VIEWS, n: 0 }] as const),
    { indexes: ['user'] },
  ),
  names: new Map<number, string>(),
  settings: { limit: 2, theme: 'light' },
}

type State = typeof initial

/** The runs of all views for one commit, without `pureQueries` and with it. A view that wakes then runs twice: once to learn what it reads. */
const COMMITS: Record<
  string,
  [change: ((state: State) => Partial<State>) | undefined, plain: number, pure: number]
> = {
  'a row of one list': [({ todos }) => ({ todos: todos.with(1, { user: 1, n: 1 }) }), VIEWS, 2],
  'a row that moves to another list': [
    ({ todos }) => ({ todos: todos.with(2, { user: 3, n: 0 }) }),
    VIEWS,
    4,
  ],
  'a row beyond a page': [({ todos }) => ({ todos: todos.without(3 * VIEWS + 5) }), VIEWS, 0],
  'a key of a map': [({ names }) => ({ names: new Map(names).set(7, 'ada') }), VIEWS, 2],
  'a field that none reads': [
    ({ settings }) => ({ settings: { ...settings, theme: 'dark' } }),
    VIEWS,
    0,
  ],
  'a field that all read': [
    ({ settings }) => ({ settings: { ...settings, limit: 1 } }),
    VIEWS,
    2 * VIEWS,
  ],
  'another part': [undefined, 0, 0],
}

function start(pureQueries: boolean) {
  const counted = { runs: 0 }
  const query = ({ todos, names, settings: { limit } }: State, user: number) => {
    counted.runs++
    return [names.get(user), ...todos.by('user', user, { limit })]
  }
  const apply = (state: State, name: string) =>
    [{ ...state, ...COMMITS[name]![0]!(state) }, 0] as const
  const machine = combine({ own: { initial, apply, query }, account }, { main: 'own' })
  const world = lone(machine, { pureQueries, strict: false })
  const part = partsOf(world.node, machine).own
  const open = (kind: string, user: number) =>
    (kind === 'selectors'
      ? part.select((state) => query(state, user))
      : part.liveQuery(user)
    ).subscribe()
  return { ...world, counted, open }
}

it.each(
  ['live queries', 'selectors'].flatMap((kind) =>
    [false, true].map((isPure) => [kind, isPure] as const),
  ),
)('a commit runs only the %s that it can change (pureQueries: %s)', (kind, isPure) => {
  const { write, counted, open } = start(isPure)
  for (let user = 0; user < VIEWS; user++) open(kind, user)
  for (const [name, [change, plain, pure]] of Object.entries(COMMITS)) {
    counted.runs = 0
    write(change ? name : ['account', 1])
    expect(counted.runs, name).toBe(isPure ? pure : plain)
  }
})

it('a node whose views have left does the work of one that never had any', () => {
  // The queue asks the clock whenever it looks at a commit.
  const work = (kinds: string[]) => {
    const { write, counted, open, clock } = start(kinds.length > 0)
    for (const kind of kinds) open(kind, 1).unsubscribe()
    const now = vi.spyOn(clock, 'now')
    counted.runs = 0
    write('a row of one list')
    return [counted.runs, now.mock.calls.length]
  }
  expect(work(['live queries', 'selectors'])).toEqual(work([]))
})
