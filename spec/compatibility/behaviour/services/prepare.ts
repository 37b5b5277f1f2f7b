import type { Observable, SchedulerLike } from 'rxjs'
import type { Notice } from 'rxraft'
import type { Coordinator } from 'rxraft/coordination'
import type { ClusterWith } from 'rxraft/testing'
import type { Library } from '../machine.ts'
import { isFault, type Program, type Step, type Trace } from '../program.ts'
import type { Recorder } from '../recorder.ts'
import { machineOf, type Mail, type Node } from './machine.ts'
import { Page } from './page.ts'
import { perform } from './perform.ts'
import type { ServiceStep } from './steps.ts'

/** Creates the cluster and the page of a program with jobs, and schedules its steps. */
export function prepareServices(
  library: Library,
  program: Program,
  scheduler: SchedulerLike,
  recorder: Recorder,
  more: object,
  hot?: (diagram: string) => Observable<string>,
): ClusterWith<unknown> {
  const warnings = new Set<string>()
  const log = ({ level, code }: Notice): void => {
    if (level !== 'info' && warnings.size < warnings.add(code).size)
      recorder.add(undefined, code, 'warns')
  }
  const machine = (() => machineOf(library, program, scheduler)) as never
  const options = { machine, log, ...program.options, ...more }
  const servers = library[program.cluster](
    program.size,
    options,
  ) as ClusterWith<unknown> as ClusterWith<Node>
  servers.failures$.subscribe(({ id, error }) => recorder.add(undefined, id, 'fails', error))
  const page = program.proof && new Page(library, servers, scheduler, program.proof, program.known)
  const coordinators = new Map<object, Coordinator>()
  function queueOf(target: object) {
    if (!coordinators.has(target))
      coordinators.set(target, library.jobs.coordinate(target as Node, { scheduler }))
    return coordinators.get(target)!.queue<Mail, string>('mails')
  }
  const clicks = new Map<Step, Observable<string>>()
  const context = { library, program, servers, scheduler, recorder, page, clicks, queueOf }
  for (const step of program.steps) {
    if (step.do === 'lead' && step.via.startsWith('click'))
      clicks.set(step, hot!(`${step.at + 20}ms ${step.via.at(-1)}`))
    if (!isFault(step))
      scheduler.schedule(() => perform(context, step as Step & ServiceStep), step.at)
  }
  if (page) scheduler.schedule(() => page.client.close(), program.end)
  return servers
}

/** Outside of a marble test, the order of unrelated calls and jobs is no promise. */
export const byStepAndItem = (trace: Trace, { steps }: Program): Trace =>
  trace.toSorted(
    (a, b) =>
      steps.indexOf(a.step!) - steps.indexOf(b.step!) ||
      String(a.item).localeCompare(String(b.item)),
  )
