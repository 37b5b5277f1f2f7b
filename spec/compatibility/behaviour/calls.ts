import type { Observable, Subscription } from 'rxjs'
import type { Context } from './context.ts'
import { commandOf, type Node } from './machine.ts'
import type { Call, Consume, Operate, Read, Step, Stream, Write } from './program.ts'
import type { OpenViews } from './views.ts'

type Of<T> = Step & Call & T

/** Makes the calls of a step, and records what comes of them. */
export function perform(context: Context, views: OpenViews, step: Step & Call): void {
  const { library, scheduler, recorder } = context
  const [running, abort] = [new library.rx.Subscription(), new AbortController()]
  running.add(() => abort.abort())
  try {
    for (const subscription of start(context, views, step, abort.signal)) running.add(subscription)
  } catch (error) {
    recorder.add(step, 'all', 'throws', error)
  }
  if (step.cancel !== undefined) scheduler.schedule(() => running.unsubscribe(), step.cancel)
}

function start(
  context: Context,
  views: OpenViews,
  step: Step & Call,
  signal: AbortSignal,
): Subscription[] {
  const { servers, recorder } = context
  switch (step.do) {
    case 'views':
      return views.open(step)
    case 'stream':
      return [
        servers
          .watch(step.on, (node) => streamOf(context, node, step))
          .subscribe(recorder.observer(step, 0)),
      ]
    case 'consume':
      return servers.ids.map((id) => consume(context, id, step))
    case 'write':
      return write(context, views, step, signal)
    case 'read':
      return read(context, views, step, signal)
    case 'operate':
      return [operate(context, step).subscribe(recorder.observer(step, 0))]
  }
}

function streamOf(context: Context, node: Node, { via, part }: Of<Stream>): Observable<unknown> {
  const { operators, rx } = context.library
  switch (via) {
    case 'commits$':
    case 'state$':
      return context.partOf(node, part)[via]
    case 'leader$':
    case 'role$':
    case 'drain$':
      return node[via]
    case 'follow':
      return context.partOf(node, part).follow({ includeFailed: true })
    case 'commitsFrom':
      return operators.commitsFrom(node, 1)
    case 'leaderChanges':
      return operators.leaderChanges(node)
    case 'whileLeader':
      return node.role$.pipe(
        operators.whileLeader(() => rx.timer(0, 7, context.scheduler).pipe(rx.take(5))),
      )
  }
}

function consume(context: Context, id: string, step: Of<Consume>): Subscription {
  const { library, servers, scheduler, recorder, partOf } = context
  function handle(commit: object): unknown {
    if (scheduler.now() < step.at + step.failsFor) throw new Error('the receiver is down')
    recorder.add(step, id, 'handles', commit)
    return step.takes > 0 ? library.rx.timer(step.takes, scheduler) : undefined
  }
  const options = { after: step.after, results: step.results, retryDelay: step.failsFor / 10 || 1 }
  return servers
    .watch(id, (node) => partOf(node, step.part).consume('mailer', handle, options))
    .subscribe(recorder.observer(step, id))
}

function write(
  context: Context,
  views: OpenViews,
  step: Of<Write>,
  signal: AbortSignal,
): Subscription[] {
  const { library, servers, recorder, partOf, wrap } = context
  const node = servers.node(step.on)
  const part = partOf(node, step.part)
  const commands = step.commands.map((it, item) => commandOf(it, `${step.at}/${item}`))
  const whole = commands.map((command) => wrap(step.part, command))
  const options = step.timeout === undefined ? {} : { timeout: step.timeout }
  const failed = (item: number) => recorder.observer(step, item).error
  const applied = (item: number) => (result: number) => {
    recorder.add(step, item, 'has the result', result)
    views.look(step, item, commands[item]!.key, result)
  }
  const apply = (item: number) =>
    part.apply(commands[item]!, { ...options, signal }).then(applied(item), failed(item))
  switch (step.via) {
    case 'await':
      void commands.reduce((last, _, item) => last.then(() => apply(item)), Promise.resolve())
      return []
    case 'apply':
      for (const item of commands.keys()) void apply(item)
      return []
    case 'promises':
      for (const [item, command] of whole.entries())
        node.promises
          .propose(command, options)
          .then(recorder.observer(step, item).next, failed(item))
      return []
    case 'propose':
      return commands.map((command, item) =>
        part.propose(command, options).subscribe({
          ...recorder.observer(step, item),
          next: (progress) => {
            recorder.add(step, item, 'emits', progress)
            if (progress.type === 'applied') applied(item)(progress.result)
          },
        }),
      )
    case 'submit':
    case 'ordered submit':
      for (const [item, command] of whole.entries()) {
        const observer = {
          applied: applied(item),
          failed: failed(item),
          queued: (index: number) => recorder.add(step, item, 'is queued', index),
          get closed() {
            return signal.aborted
          },
        }
        node.submit(command, observer, { ordered: step.via === 'ordered submit' })
      }
      return []
    case 'operator': {
      let item = 0
      const result$ = library.rx.from(whole).pipe(library.operators.propose(node))
      const next = (result: number): void => applied(item++)(result)
      return [result$.subscribe({ ...recorder.observer(step, 'all'), next })]
    }
  }
}

function read(
  context: Context,
  views: OpenViews,
  step: Of<Read>,
  signal: AbortSignal,
): Subscription[] {
  const { library, servers, recorder, partOf, wrap } = context
  const node = servers.node(step.on)
  const part = partOf(node, step.part)
  const queries = step.keys.map((key) => ({ type: 'count', key }) as const)
  const { consistency, timeout } = step
  const options = { consistency, ...(timeout !== undefined && { timeout }) }
  const observerOf = (item: number) => ({
    ...recorder.observer(step, item),
    next: ({ count }: { count: number }) => {
      recorder.add(step, item, 'has the result', count)
      views.look(step, item, step.keys[item]!, count)
    },
  })
  switch (step.via) {
    case 'read':
      for (const [item, query] of queries.entries())
        part.read(query, { ...options, signal }).then(observerOf(item).next, observerOf(item).error)
      return []
    case 'query':
      return queries.map((query, item) => part.query(query, options).subscribe(observerOf(item)))
    case 'operator': {
      const query$ = library.rx.from(queries.map((query) => wrap(step.part, query)))
      const result$ = query$.pipe(library.operators.query(node, options))
      return [result$.subscribe(recorder.observer(step, 'all'))]
    }
  }
}

function operate({ library, servers }: Context, { on, via }: Of<Operate>): Observable<unknown> {
  const node = servers.node(on)
  return via === 'stop' ? library.rx.from(node.stop()) : node[via]()
}
