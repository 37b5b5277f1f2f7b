import type { Observable, SchedulerLike } from 'rxjs'
import type { Library } from './machine.ts'
import { idsOf, type Fault, type Program, type Step } from './program.ts'

/** The diagram for these kinds of faults, or `undefined` if the program has none of them. */
function diagramOf(
  { steps }: Program,
  marbles: Partial<Record<Step['do'], (on: string) => string>>,
) {
  let [diagram, column] = ['', 0]
  for (const step of steps) {
    const marble = marbles[step.do]?.((step as Fault).on)
    if (marble === undefined) continue
    const gap = Math.max(0, step.at - column)
    diagram += ` ${gap}ms ${marble}`
    column += gap + marble.length
  }
  return diagram === '' ? undefined : diagram
}

/** The options of a cluster that play the faults of a program. Only a marble test has `hot`. */
export function faultsOf(
  { rx, network, cuts, slowDisks }: Library,
  program: Program,
  scheduler: SchedulerLike,
  hot?: (diagram: string) => Observable<string>,
): object {
  const others = (on: string) => idsOf(program.size).join('').replace(on, '')
  const partitions = diagramOf(program, { isolate: (on) => `(${on})`, heal: () => 'h' })
  const oneWay = diagramOf(program, { cut: (on) => `(${on}>${others(on) || on})`, mend: () => 'h' })
  const slow = diagramOf(program, { slowDisk: (on) => on })
  function servers(kind: 'crash' | 'restart'): Observable<string> | undefined {
    const diagram = diagramOf(program, { [kind]: (on: string) => on })
    if (diagram === undefined) return undefined
    const faults = program.steps.filter((step): step is Step & Fault => step.do === kind)
    const timers = faults.map(({ at, on }) => rx.timer(at, scheduler).pipe(rx.map(() => on)))
    return hot?.(diagram) ?? rx.merge(...timers)
  }
  const [crash$, restart$] = [servers('crash'), servers('restart')]
  return {
    ...(partitions !== undefined && { partitions$: network(partitions, scheduler) }),
    ...(oneWay !== undefined && { cuts$: cuts(oneWay, scheduler) }),
    ...(slow !== undefined && { storage: slowDisks(slow, 2, scheduler) }),
    ...(crash$ && { crash$ }),
    ...(restart$ && { restart$ }),
  }
}

/** The faults that ask for what already holds. */
export function redundantFaults({ steps, size }: Program): Step[] {
  const down = new Set<string>()
  const broken = { isolate: '', cut: '' }
  return steps.filter((step) => {
    switch (step.do) {
      case 'crash':
        return down.size === down.add(step.on).size
      case 'restart':
        return !down.delete(step.on)
      case 'isolate':
      case 'cut':
        broken[step.do] = step.on
        return size === 1
      case 'heal':
      case 'mend': {
        const kind = step.do === 'heal' ? 'isolate' : 'cut'
        const wasWhole = broken[kind] === '' || size === 1
        broken[kind] = ''
        return wasWhole
      }
      default:
        return false
    }
  })
}
