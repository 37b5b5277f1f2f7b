import { Subject } from 'rxjs'
import { combine, type ApplyContext } from 'rxraft'
import { coordinate, coordination, enqueue, JobFailed, type Job } from 'rxraft/coordination'
import { describe, expect, it, onTestFinished } from 'vitest'
import { VirtualCluster } from '../../support/virtualCluster.ts'
import { createWorld, record } from './world.ts'

const once = 'ann'

/** A queue whose jobs run until the test ends them. */
function start() {
  const world = createWorld()
  const queue = world.b.queue<string>('q')
  const runs: { job: Job<string>; end$: Subject<never> }[] = []
  const handle = (job: Job<string>) => runs[runs.push({ job, end$: new Subject() }) - 1]!.end$
  const work = () => {
    record(world.c.queue<string>('q').work(handle))
    world.pass(50)
  }
  const end = (error?: Error) => {
    if (error === undefined) runs.at(-1)!.end$.complete()
    else runs.at(-1)!.end$.error(error)
    world.pass(50)
  }
  return { ...world, queue, runs, work, end }
}

describe('onceUntil', () => {
  it('start: a change during a run adds one further job', async () => {
    const { queue, settle, work, end } = start()
    const add = () => settle(queue.add('sync', { once, onceUntil: 'start' }))
    expect([await add(), await add()]).toEqual([1, 1])
    work()
    expect([await add(), await add()]).toEqual([2, 2])
    await settle(queue.pause())
    end()
    await settle(queue.remove(1))
    expect(await add()).toBe(2)
  })

  it.each([undefined, new JobFailed('broken')])(
    'end: lasts through a retry, until the job is done or failed: %s',
    async (error) => {
      const { queue, settle, work, end } = start()
      const add = () => settle(queue.add('sync', { once, onceUntil: 'end', backoff: 1 }))
      await add()
      work()
      end(new Error('once more'))
      expect(await add()).toBe(1)
      end(error)
      expect(await add()).toBe(2)
      await settle(queue.remove(1))
      expect(await add()).toBe(2)
    },
  )
})

describe('by its `once`', () => {
  it('a job is found and removed, and the text is free even after a done job', async () => {
    const { queue, settle, work, end, runs } = start()
    expect(await settle(queue.get({ once }))).toBeUndefined()
    expect(await settle(queue.remove({ once }))).toBe(false)
    await settle(queue.add('first', { once }))
    work()
    expect(await settle(queue.get({ once }))).toMatchObject({ id: 1, once, state: 'running' })
    end()
    expect(await settle(queue.remove({ once }))).toBe(true)
    expect(await settle(queue.addOnce('second', { once }))).toEqual({ id: 2, isNew: true })
    expect(await settle(queue.remove({ once }))).toBe(true)
    expect(await settle(queue.counts())).toMatchObject({ done: 0, waiting: 0, running: 0 })
    expect(runs[0]!.job.signal.aborted).toBe(false)
  })

  it('a replaced job never runs, and the delay begins anew', async () => {
    const { queue, settle, pass, work, runs } = start()
    work()
    for (const value of 'abc') {
      await settle(queue.add(value, { once, replace: true, delay: 500 }))
      pass(300)
    }
    expect(runs).toEqual([])
    pass(300)
    expect(runs).toMatchObject([{ job: { id: 3, value: 'c' } }])
  })

  it('a job that runs or is done stays when it is replaced, and takes no text from its successor', async () => {
    const { queue, settle, work, end } = start()
    const replace = (value: string, delay: number) =>
      settle(queue.add(value, { once, replace: true, delay }))
    await replace('a', 0)
    work()
    await replace('b', 0)
    end()
    end()
    await replace('c', 60_000)
    expect(await settle(queue.counts())).toMatchObject({ done: 2, delayed: 1 })
    expect(await settle(queue.get({ once }))).toMatchObject({ id: 3, value: 'c' })
  })
})

it('a `once` with onceFor: 0 is free as soon as its job is done', async () => {
  const { a, settle } = createWorld()
  const queue = a.queue('q')
  record(queue.work(() => null, { onceFor: 0 }))
  const again = queue.add(1, { once }).then((id) => queue.result(id))
  expect(await settle(again.then(() => queue.add(2, { once })))).toBe(2)
})

it.each([
  [{ replace: true }, 'once is undefined'],
  [{ onceUntil: 'end' }, 'once is undefined'],
  [{ once, onceUntil: 'done' }, 'one of start, end'],
])('refuses %j', async (options, problem) => {
  const queue = createWorld().a.queue('q')
  await expect(queue.add(1, options as never)).rejects.toThrow(problem)
})

describe('as the first use of coordination', () => {
  function oneServer() {
    const app = {
      initial: 0,
      apply: (state: number, value: string, context: ApplyContext) =>
        [state, enqueue(context, 'q', value, { once, replace: true })] as const,
    }
    const servers = new VirtualCluster<unknown, unknown, unknown, unknown, unknown>()
    const machine = combine({ app, ...coordination }, { main: 'app' })
    const node = servers.restart('a', { machine })
    onTestFinished(servers.stop)
    const values = async () =>
      (await servers.settle(coordinate(node).queue('q').jobs('waiting'))).map(({ value }) => value)
    return { ...servers, node, values }
  }

  it('a command replaces a job', async () => {
    const { node, settle, values } = oneServer()
    await settle(Promise.all([node.apply('a'), node.apply('b')]))
    expect(await values()).toEqual(['b'])
  })

  it('jobs keep their order behind one that waits for the rules', async () => {
    const { node, settle, values } = oneServer()
    const queue = coordinate(node).queue('q')
    const replace = (value: string) => queue.add(value, { once, replace: true })
    await settle(Promise.all([replace('a'), queue.add('b'), replace('c'), queue.add('d')]))
    expect(await values()).toEqual(['b', 'c', 'd'])
  })
})
