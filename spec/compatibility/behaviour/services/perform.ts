import type { Observable, SchedulerLike } from 'rxjs'
import type { Queue } from 'rxraft/coordination'
import type { ClusterWith } from 'rxraft/testing'
import type { Library } from '../machine.ts'
import type { Program, Step } from '../program.ts'
import type { Recorder } from '../recorder.ts'
import type { Command, Mail, Node } from './machine.ts'
import type { Page } from './page.ts'
import type { AddJobs, Expire, Lead, Look, Note, ServiceStep, Work } from './steps.ts'

export interface Context {
  readonly library: Library
  readonly program: Program
  readonly servers: ClusterWith<Node>
  readonly scheduler: SchedulerLike
  readonly recorder: Recorder
  readonly page: Page | undefined
  /** The `hot()` of each step that has a click. */
  readonly clicks: ReadonlyMap<Step, Observable<string>>
  readonly queueOf: (target: object) => Queue<Mail, string>
}

type Of<T> = Step & T

const SLOW_MS = 1_000

export function perform(context: Context, step: Of<ServiceStep>): void {
  const { servers, recorder, page, library } = context
  switch (step.do) {
    case 'work':
      return work(context, step)
    case 'addJobs':
      return addJobs(context, step)
    case 'note':
      return note(context, step)
    case 'look':
      return look(context, step)
    case 'lead':
      return lead(context, step)
    case 'expire':
      return expire(context, step)
    case 'login':
      return page?.logins.change(step)
    case 'transfer': {
      const { take, mergeAll, mergeMap } = library.rx
      const transfer = mergeMap((id: string) => servers.node(id).transfer())
      return void servers.leaders$
        .pipe(take(1), mergeAll(), transfer)
        .subscribe({ error: recorder.observer(step, 0).error })
    }
    default:
      return page?.change(step.do)
  }
}

/** A client has the calls of a node that the steps use. */
const targetOf = ({ servers, page }: Context, on: string): Node =>
  on === 'page' ? (page!.client as unknown as Node) : servers.node(on)

/** Follows a server through its restarts. */
const watch = <T>(context: Context, on: string, look: (target: Node) => Observable<T>) =>
  on === 'page' ? look(targetOf(context, on)) : context.servers.watch(on, look)

/** Records the end of an item, and whether it has come long after `since`. */
function timed(
  { scheduler, recorder }: Context,
  step: Of<Note | Look | AddJobs>,
  item: number,
  since = step.at,
) {
  return (event: string) => (value: unknown) => {
    if (step.isTimed && scheduler.now() - since > SLOW_MS) recorder.add(step, item, 'is slow')
    recorder.add(step, item, event, value)
  }
}

function work(context: Context, step: Of<Work>): void {
  const { library, program, scheduler, recorder, queueOf } = context
  const { concat, ignoreElements, map, timer } = library.rx
  function handle({ value, attempt }: { value: Mail; attempt: number }) {
    const added = program.steps[value.step] as Of<AddJobs>
    const place = program.time === 'marbles' ? ` on ${step.on}` : ''
    timed(context, added, value.item, attempt === 1 ? added.at : Infinity)('starts')(
      `attempt ${attempt}${place}`,
    )
    if (attempt <= added.failures[value.item]!) throw new Error('the mail bounces')
    return timer(step.takes, scheduler).pipe(map(() => 'sent'))
  }
  watch(context, step.on, (target) => {
    const worker$ = queueOf(target).work(handle, { concurrency: step.concurrency })
    if (step.after === undefined) return worker$
    return concat(timer(step.after, scheduler).pipe(ignoreElements()), worker$)
  }).subscribe({ error: recorder.observer(step, 0).error })
}

function addJobs(context: Context, step: Of<AddJobs>): void {
  const { program, recorder, library, queueOf } = context
  const target = targetOf(context, step.on)
  const options = { attempts: 2, backoff: 20, jitter: 0, key: step.key }
  for (const item of step.failures.keys()) {
    const mail = { step: program.steps.indexOf(step), item }
    const { error } = recorder.observer(step, item)
    if (step.via === 'add') queueOf(target).add(mail, options).catch(error)
    else if (step.on === 'page') target.apply({ type: 'order', mail, options }).catch(error)
    else
      library.rx
        .of<Command>({ type: 'order', mail, options })
        .pipe(library.operators.propose(target, { forward: true }))
        .subscribe({ error })
  }
}

function note(context: Context, step: Of<Note>): void {
  const { library, recorder } = context
  const target = targetOf(context, step.on)
  const commands = step.texts.map((it, i): Command => ({
    type: 'note',
    text: `${it} ${step.at}/${i}`,
  }))
  function apply(item: number): Promise<void> {
    const record = timed(context, step, item)
    return target.apply(commands[item]!).then(record('runs as'), record('fails'))
  }
  if (step.via === 'await')
    void commands.reduce((last, _, item) => last.then(() => apply(item)), Promise.resolve())
  else if (step.via === 'apply') for (const item of commands.keys()) void apply(item)
  else
    library.rx
      .from(commands)
      .pipe(library.operators.propose(target))
      .subscribe({ ...recorder.observer(step, 0), next: timed(context, step, 0)('runs as') })
}

function look(context: Context, step: Of<Look>): void {
  const { program, scheduler, recorder } = context
  const record = timed(context, step, 0)
  if (step.via === 'read')
    return void targetOf(context, step.on)
      .read({ type: 'notes' })
      .then(record('reads'), record('fails'))
  // Which results a live query skips depends on its connections.
  let shown: string | undefined
  watch(context, step.on, (target) => target.liveQuery({ type: 'notes' })).subscribe({
    next: (notes) => (shown = notes),
    error: recorder.observer(step, 0).error,
  })
  scheduler.schedule(() => recorder.add(step, 0, 'shows', shown), program.end - 1 - step.at)
}

function lead({ library, servers, scheduler, recorder, clicks }: Context, step: Of<Lead>): void {
  const { rx, operators } = library
  function workOf(node: Node): Observable<unknown> {
    const note$ = rx
      .interval(2, scheduler)
      .pipe(rx.map((): Command => ({ type: 'note', text: '' })))
    if (step.via === 'the operator propose') return note$.pipe(operators.propose(node))
    if (step.via !== 'node.propose') return clicks.get(step)!
    return note$.pipe(
      rx.mergeMap((command) => node.propose(command)),
      rx.map(({ type }) => type),
    )
  }
  servers
    .watch(step.on, (node) => operators.whileLeader(node, () => workOf(node)))
    .subscribe(recorder.observer(step, 0))
}

function expire({ library, servers, scheduler, recorder }: Context, step: Of<Expire>): void {
  const { rx, operators } = library
  function sweep(node: Node): Observable<unknown> {
    const due$ = node.select(({ app }) => app.deadlines[0])
    const shown$ = step.source === 'select' ? due$ : due$.pipe(rx.share())
    return rx.merge(
      shown$.pipe(rx.ignoreElements()),
      shown$.pipe(operators.proposeWhenDue(node, { type: 'sweep' })),
    )
  }
  for (const id of servers.ids) servers.watch(id, sweep).subscribe(recorder.observer(step, id))
  rx.of<Command>({ type: 'offer', rows: step.rows, until: scheduler.now() + step.after })
    .pipe(operators.propose(servers.node('a'), { forward: true }))
    .subscribe(recorder.observer(step, 'offer'))
}
