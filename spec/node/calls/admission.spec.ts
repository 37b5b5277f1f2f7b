import { lastValueFrom, retry } from 'rxjs'
import { combine, defineMachine, raft } from 'rxraft'
import type { RaftNode, RaftOptions, StandardSchema } from 'rxraft'
import { propose } from 'rxraft/operators'
import { memory } from 'rxraft/storage/memory'
import { describe, expect, it, onTestFinished } from 'vitest'
import { doubled } from '../../lib/codec/large.ts'
import { schemaOf } from '../define/bank.ts'

type Node = ReturnType<typeof start>
type Options = Partial<RaftOptions<unknown, unknown, unknown>>

function start(machine: object, options: Options = {}) {
  const quick = { id: 'a', log: false, heartbeat: 1, electionTimeout: [3, 6] } as const
  const node = raft({ storage: memory(), ...quick, ...options, machine } as RaftOptions<
    unknown,
    unknown,
    unknown
  >)
  const running = node.connect()
  onTestFinished(() => running.unsubscribe())
  return node
}

/** Starts `after` on the log of `before`, so that its new version is not in force. */
async function deploy(before: object, after: object): Promise<Node> {
  const storage = memory()
  const first = start(before, { storage })
  await first.ready()
  await first.stop()
  return start(after, { storage })
}

const echo = { initial: 0, apply: (n: number, command: unknown) => [n, command] as const }
const withFlags = (flags: object = echo) =>
  combine({ app: echo, flags: flags as typeof echo }, { main: 'app', since: { flags: 1 } })
const checkedBy = (schema: StandardSchema<object>, since = 0) =>
  defineMachine({ initial: 0, commands: { put: { since, schema, apply: (n, put) => [n, put] } } })

const submitted = (node: RaftNode<unknown, unknown>, command: unknown, ordered: boolean) =>
  new Promise((applied, failed) => node.submit(command, { applied, failed }, { ordered }))

const WAYS: Record<string, (node: Node, command: unknown) => Promise<unknown>> = {
  apply: (node, command) => node.apply(command),
  propose: async (node, command) => (await node.promises.propose(command)).result,
  submit: (node, command) => submitted(node, command, false),
  'submit in order': (node, command) => submitted(node, command, true),
}

describe.each(Object.entries(WAYS))('%s', (_, send) => {
  function sendThree(node: Node, wrap = (command: object): unknown => command) {
    const reused = { n: 0 }
    return Promise.all([1, 2, 3].map((n) => send(node, wrap(Object.assign(reused, { n })))))
  }
  const three = [{ n: 1 }, { n: 2 }, { n: 3 }]

  it('refuses a command that would fill the memory before its schema sees it', async () => {
    let runs = 0
    const node = start(checkedBy(schemaOf<object>((value) => (runs++, { value: value as object }))))
    const command = { type: 'put', tree: doubled(40, (x) => [x, x]) }
    await expect(send(node, command)).rejects.toMatchObject({ code: 'command-too-large' })
    expect(runs).toBe(0)
  })

  it('logs a reused object as it was at each call', async () => {
    const node = start(echo)
    await node.ready()
    expect(await sendThree(node)).toEqual(three)
  })

  it('does so while a late part waits for its version', async () => {
    const node = start(withFlags())
    const results = [sendThree(node, (command) => ['flags', command]), sendThree(node)]
    expect(await Promise.all(results)).toEqual([three, three])
  })

  it('does so while a slow schema has yet to read it', async () => {
    const slow = schemaOf<object>((value) => Promise.resolve({ value: value as object }))
    const node = start(checkedBy(slow))
    await node.ready()
    const results = await sendThree(node, (inner) => ({ type: 'put', inner }))
    expect(results).toEqual(three.map((inner) => ({ type: 'put', inner })))
  })

  it.each([
    { maxOpenProposals: 2 },
    { maxUncommittedBytes: 1024, maxCommandBytes: 1024, maxAppendBytes: 1024 },
  ])('bounds what waits for a late part by %j', async (limits) => {
    const node = start(withFlags(), limits)
    const results = [1, 2, 3].map(() => send(node, ['flags', 'x'.repeat(600)]))
    expect((await Promise.allSettled(results))[2]).toMatchObject({ reason: { code: 'overloaded' } })
  })
})

it.each([
  { main: undefined, wrap: (command: unknown) => ['inner', command] },
  { main: 'inner' as const, wrap: (command: unknown) => command },
])('a late part of a part waits for its version, with main $main', async ({ main, wrap }) => {
  const node = await deploy(
    combine({ inner: combine({ app: echo }, { main: 'app' }) }, main && { main }),
    combine({ inner: withFlags() }, { ...(main && { main }), upgrades: { inner: [2] } }),
  )
  await node.ready()
  await node.promises.upgrade(1)
  await expect(node.apply(wrap(['flags', 7]))).rejects.toMatchObject({
    message: expect.stringContaining('no part "flags" before version 2') as string,
    retryable: true,
  })
  expect(node.history(1)).toEqual([])
  await node.promises.upgrade(2)
  expect(await node.apply(wrap(['flags', 7]))).toBe(7)
})

describe('a schema runs once', () => {
  function counted(answer: (value: object) => ReturnType<StandardSchema['~standard']['validate']>) {
    const runs: unknown[] = []
    const validate = (value: unknown) => (runs.push(value), answer(value as object))
    return { runs, schema: schemaOf<object>(validate as never) }
  }
  const put = { type: 'put', n: 1 }

  it('while retries wait for the version of the command', async () => {
    const { runs, schema } = counted((value) => ({ value }))
    const node = await deploy(echo, checkedBy(schema, 1))
    const proposal$ = node.propose(put).pipe(retry({ count: 1, delay: () => node.upgrade() }))
    expect(await lastValueFrom(proposal$)).toMatchObject({ result: put })
    expect(runs).toHaveLength(1)
  })

  it('in a late part', async () => {
    const { runs, schema } = counted((value) => ({ value }))
    expect(await start(withFlags(checkedBy(schema))).apply(['flags', put])).toEqual(put)
    expect(runs).toHaveLength(1)
  })

  it.each([true, false])('while a pipe tries again, with ordered %s', async (ordered) => {
    const { runs, schema } = counted((value) => ({ value }))
    const node = start(checkedBy(schema), { maxOpenProposals: 2 })
    await lastValueFrom(propose(node, { ordered })([put, put, put, put]))
    expect([runs.length, node.history(1).length]).toEqual([4, 4])
  })

  it('for two subscribers', async () => {
    const { runs, schema } = counted((value) => Promise.resolve({ value }))
    const node = start(checkedBy(schema))
    await node.ready()
    const proposal$ = node.propose(put)
    await Promise.all([lastValueFrom(proposal$), lastValueFrom(proposal$)])
    expect([runs.length, node.history(1).length]).toEqual([1, 1])
  })

  it('if it refuses, but again if it fails', async () => {
    const { runs, schema } = counted(() =>
      runs.length === 1 ? Promise.reject(new Error('down')) : { issues: [{ message: 'no' }] },
    )
    const proposal$ = start(checkedBy(schema)).propose(put).pipe(retry(3))
    await expect(lastValueFrom(proposal$)).rejects.toMatchObject({ code: 'invalid-command' })
    expect(runs).toHaveLength(2)
  })
})
