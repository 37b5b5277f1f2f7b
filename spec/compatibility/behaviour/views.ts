import type { Observable, Subscription } from 'rxjs'
import type { Context } from './context.ts'
import type { Answer, Node } from './machine.ts'
import { KEYS, type Call, type Step, type Views } from './program.ts'

type ViewStep = Step & Call & Views

interface Shown {
  readonly step: ViewStep
  readonly item: number
  last?: Answer
}

/** The views of a program, each with the value that it shows, as in the cache of an application. */
export class OpenViews {
  readonly #all = new Set<Shown>()

  constructor(private readonly context: Context) {}

  open(step: ViewStep): Subscription[] {
    const { servers, recorder, program } = this.context
    const viewOf = this.#viewsOf(step)
    return Array.from({ length: step.count }, (_, item) => {
      const shown: Shown = { step, item }
      const next = (answer: Answer): void => {
        // Which values a view skips depends on its slices.
        if (program.time !== 'busy')
          recorder.add(step, item, isOnlyDay(shown.last, answer) ? 'emits a day' : 'emits', answer)
        shown.last = answer
      }
      this.#all.add(shown)
      const subscription = servers
        .watch(step.on, (node) => viewOf(node, item))
        .subscribe({ ...recorder.observer(step, item), next })
      subscription.add(() => this.#all.delete(shown))
      return subscription
    })
  }

  /** Records how many views of a key lack the count that a call has just returned. */
  look(call: Step & Call, item: number, key: number, count: number): void {
    const { program, recorder } = this.context
    const stale = { select: 0, liveQuery: 0, rowsOf: 0 }
    for (const { step, item, last } of this.#all)
      if (step.on === call.on && step.part === call.part && item % KEYS === key)
        if ((last?.count ?? 0) < count) stale[step.via]++
    recorder.add(call, item, 'finds stale selectors', stale.select + stale.rowsOf)
    if (program.time !== 'busy') recorder.add(call, item, 'finds stale queries', stale.liveQuery)
  }

  /** Records the sum of what the views of each step show. */
  lookAtAll(): void {
    const sums = new Map<ViewStep, Answer>()
    for (const { step, last } of this.#all) {
      const { count = 0, day = 0 } = sums.get(step) ?? {}
      sums.set(step, { count: count + (last?.count ?? NaN), day: day + (last?.day ?? NaN) })
    }
    for (const [step, { count, day }] of sums) {
      this.context.recorder.add(step, 'all', 'show counts', count)
      if (step.readsClock) this.context.recorder.add(step, 'all', 'show days', day)
    }
  }

  #viewsOf({ via, part, readsClock = false }: ViewStep) {
    const { library, partOf, count } = this.context
    const rows = new Map<Node, { row(key: number): Observable<{ count: number } | undefined> }>()
    return (node: Node, view: number): Observable<Answer> => {
      const [own, key] = [partOf(node, part), view % KEYS]
      switch (via) {
        case 'select':
          return own.select((state) => count(state, { key, readsClock }), isSame)
        case 'liveQuery':
          return own.liveQuery({ type: 'count', key, readsClock, view: view >> 3 })
        case 'rowsOf':
          if (!rows.has(node)) rows.set(node, library.rowsOf(own.select((state) => state.rows)))
          return rows
            .get(node)!
            .row(key)
            .pipe(library.rx.map((row) => ({ count: row?.count ?? 0, day: 0 })))
      }
    }
  }
}

const isSame = (a: Answer, b: Answer): boolean => a.count === b.count && a.day === b.day

const isOnlyDay = (last: Answer | undefined, next: Answer): boolean =>
  last?.count === next.count && last.day !== next.day
