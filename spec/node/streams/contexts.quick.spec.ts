import { noop } from 'rxjs'
import { expect, it } from 'vitest'
import {
  combine,
  contextOf,
  partsOf,
  type ApplyContext,
  type FollowEvent,
} from '../../../node/main.ts'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { collect } from './support.ts'
import { cursorAt } from '../../support/cursorAt.ts'

const diary = (version: number) => ({
  initial: [] as readonly string[],
  clock: true,
  version,
  apply: (lines: readonly string[], text: string, { now, version, random }: ApplyContext) => {
    const line = [text, now, version, random!()].join()
    return [[...lines, line], line] as const
  },
})

function start(
  machine: object,
  options: object = {},
  servers = new VirtualCluster<unknown, unknown, unknown>(),
) {
  const node = servers.restart('a', {
    machine,
    now: () => servers.clock.now(),
    ...options,
  } as never)
  servers.pass(500)
  const write = (command: unknown, ms = 10) => {
    servers.node('a').submit(command, { applied: noop, failed: noop })
    servers.pass(ms)
  }
  return { servers, node, write }
}

const project = (events: readonly unknown[], lines: readonly string[] = []) =>
  (events as FollowEvent<string[], string>[]).reduce(
    (state, event) =>
      event.type === 'reset'
        ? event.state
        : diary(0).apply(state, event.command, contextOf(event))[0],
    lines,
  )

it('a projection with the reducer of the machine equals the state, from every position', () => {
  const { servers, write } = start(diary(1))
  for (const text of 'ab') write(text)
  const { node } = start(diary(2), {}, servers)
  const live = collect(node.follow())
  write('c')
  node.upgrade().subscribe()
  servers.pass(500)
  for (const text of 'de') write(text, 0)
  write('f')
  const [state] = collect(node.state$) as string[][]
  expect(project(live)).toEqual(state)
  expect(live.filter((event) => 'command' in (event as object))).toHaveLength(4)
  node.history(1).forEach(({ index }, i) => {
    const events = collect(node.follow({ after: cursorAt(node, index) }))
    expect(project(events, state!.slice(0, i + 1))).toEqual(state)
  })
})

it('a projection gets a reset if the log has dropped the time of its next commit', () => {
  const { servers, node, write } = start(diary(1), { snapshotTailBytes: 0 })
  write('a', 0)
  // This command shares its stamp with the last one in the snapshot.
  node.submit('b', { applied: noop, failed: noop })
  const taken = collect(node.snapshot())
  servers.pass(10)
  write('c')
  const events = collect(node.follow({ after: cursorAt(node, taken[0] as number) }))
  expect(project(events, ['wrong'])).toEqual(collect(node.state$)[0])
})

it('a new consumer gets the context of old commits from the log', () => {
  const { servers, node: first, write } = start(diary(1))
  write('a')
  first.snapshot().subscribe()
  servers.pass(100)
  const { node } = start(diary(2), {}, servers)
  node.upgrade().subscribe()
  servers.pass(500)
  write('b')
  const commits = collect(node.consume('mailer', noop, { after: 0 }))
  servers.pass(100)
  expect(project(commits)).toEqual(collect(node.state$)[0])
})

it('the commit of a part has the version of that part', () => {
  const machine = combine({ one: diary(1), two: diary(1) }, { upgrades: { one: [1], two: [3] } })
  const { node, write } = start(machine)
  const { two } = partsOf(node as never, machine)
  const events = collect(two.follow())
  write(['two', 'a'])
  expect(events.at(-1)).toMatchObject({ version: 1 })
  expect(project(events)).toEqual(collect(two.state$)[0])
})
