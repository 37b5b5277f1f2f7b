import type { Observable, SchedulerLike } from 'rxjs'
import type { ClusterWith } from 'rxraft/testing'
import { vi } from 'vitest'
import { perform } from './calls.ts'
import { Clock } from './clock.ts'
import { faultsOf } from './faults.ts'
import { machineOf, MAX_COMMAND_BYTES, type Library, type Node } from './machine.ts'
import { hasJobs, idsOf, type Claim, type Program, type Trace } from './program.ts'
import { Recorder } from './recorder.ts'
import { byStepAndItem, prepareServices } from './services/prepare.ts'
import { OpenViews } from './views.ts'

/** In a `busy` program, a slice of 4 ms has 128 runs. A power of two adds up without rounding. */
const VIEW_MS = 1 / 32

/** Runs a program with a release, and returns all that it has seen. */
export async function run(library: Library, program: Program): Promise<Trace> {
  if (program.time === 'marbles') return runMarbles(library, program)
  const clock = new Clock(hasJobs(program) ? 2 : 1)
  // Jobs take this clock for a real one, as in production, and so they read the time of day from RxJS.
  const timeOfDay = vi.spyOn(library.rx.asyncScheduler, 'now').mockImplementation(() => clock.now())
  try {
    return await runPromises(library, program, clock)
  } finally {
    timeOfDay.mockRestore()
  }
}

/** Creates the cluster, and schedules the calls. */
function prepare(
  library: Library,
  program: Program,
  scheduler: SchedulerLike,
  recorder: Recorder,
  more: object,
  hot?: (diagram: string) => Observable<string>,
) {
  if (hasJobs(program))
    return prepareServices(library, program, scheduler, recorder, more, hot) as ClusterWith<Node>
  let day = 0
  const { machine, ...helpers } = machineOf(library, program, (readsClock) => {
    if (program.time === 'busy' && scheduler instanceof Clock) scheduler.spend(VIEW_MS)
    return readsClock ? day : 0
  })
  const options = { machine, maxCommandBytes: MAX_COMMAND_BYTES, ...program.options, ...more }
  const servers = library[program.cluster](
    program.size,
    options,
  ) as ClusterWith<unknown> as ClusterWith<Node>
  servers.failures$.subscribe(({ id, error }) => recorder.add(undefined, id, 'fails', error))
  servers.leaders$.subscribe((ids) => recorder.add(undefined, 'leaders$', 'emits', ids.join('')))
  const context = { library, program, servers, scheduler, recorder, ...helpers }
  const views = new OpenViews(context)
  for (const step of program.steps) {
    if (step.do === 'nextDay') scheduler.schedule(() => (views.lookAtAll(), day++), step.at)
    else if ('part' in step) scheduler.schedule(() => perform(context, views, step), step.at)
  }
  return servers
}

async function runPromises(library: Library, program: Program, clock: Clock): Promise<Trace> {
  const isBusy = program.time === 'busy'
  const recorder = new Recorder(() => (isBusy || program.proof ? 0 : clock.now()))
  const servers = prepare(library, program, clock, recorder, {
    ...{ scheduler: clock, turnScheduler: clock, link: () => library.latency(1, clock) },
    // The views of a busy program must not cause an election.
    ...(isBusy
      ? { heartbeat: 2_000, electionTimeout: [5_000, 8_000] }
      : { heartbeat: 200, electionTimeout: [450, 750], proposeTimeout: 800, queryTimeout: 800 }),
    random: (id: string) => () => idsOf(program.size).indexOf(id) / program.size,
    ...faultsOf(library, program, clock),
  })
  const running = servers.connect()
  await clock.runUntil(program.end)
  running.unsubscribe()
  await clock.runUntil(program.end)
  return program.proof ? byStepAndItem(recorder.trace, program) : recorder.trace
}

type Changes = (readonly [frame: number, leader: string])[]

/** As a user does, takes the expected diagram from a first run. */
function runMarbles(library: Library, program: Program): Trace {
  const claim = program.claim!
  const changes: Changes = []
  const steps = program.steps.filter((step) => step.do !== 'views' && step.do !== 'stream')
  const withoutViews = { ...program, steps }
  test(library, withoutViews, (servers, scheduler) =>
    servers.leader$(claim.on).subscribe((id = 'n') => changes.push([scheduler.now(), id])),
  )
  return test(library, program, (servers) => {
    const diagram = draw(changes, claim, program.end)
    if (claim.via === 'expectLeader') library.expectLeader(servers, claim.on).toBe(diagram)
    else
      library.expectStream(servers.leader$(claim.on).pipe(library.rx.filter(Boolean))).toBe(diagram)
  })
}

function test(
  library: Library,
  program: Program,
  expect: (servers: ClusterWith<Node>, scheduler: SchedulerLike) => void,
): Trace {
  const scheduler = new library.TestScheduler(() => undefined)
  const recorder = new Recorder(() => scheduler.now())
  try {
    scheduler.run(({ hot }) => {
      if (program.claim!.flaw === 'unused crash$') void hot(`${program.end - 40}ms a`)
      const servers = prepare(
        library,
        program,
        scheduler,
        recorder,
        {
          ...{ proposeTimeout: 40, queryTimeout: 40 },
          ...faultsOf(library, program, scheduler, hot),
        },
        hot,
      )
      expect(servers, scheduler)
      servers.connect(hot(`${program.end}ms |`))
    })
    return [...recorder.trace, verdict('passes')]
  } catch {
    return [...recorder.trace, verdict('fails')]
  }
}

const verdict = (event: string) => ({
  frame: 0,
  step: undefined,
  item: 'the test',
  event,
  value: undefined,
})

function draw(changes: Changes, { via, flaw }: Claim, end: number): string {
  const columns = Array.from({ length: flaw === 'early end' ? end + 100 : end }, () => '-')
  const delay = flaw === 'wrong column' ? 1 : 0
  for (const [frame, leader] of changes)
    if (frame > 0 && frame < end && (leader !== 'n' || via === 'expectLeader'))
      columns[Math.floor(frame) + delay] = leader
  return columns.join('')
}
