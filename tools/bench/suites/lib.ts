import { simulate, type Simulation } from 'rxraft/testing'
import { packed, Reducers } from './lib/reducers.ts'
import { formatResults } from '../report/format.ts'
import { summarize, type Result } from '../report/report.ts'
import type { Suite } from '../suite.ts'
import { allocated, perSecond } from '../timing.ts'

/** Proposals per turn. */
const PROPOSALS_PER_TURN = [1, 16, 256]

/** Turns between two samples of the heap. */
const TURNS_PER_SAMPLE = 50
const SAMPLES = 41

export const lib: Suite = {
  name: 'lib',
  about:
    'three reducers that exchange messages, without streams, disks and network; and the simulator',
  run: ({ isQuick, runs, seconds }, _environment, print) => {
    const found = [
      ...PROPOSALS_PER_TURN.flatMap((count) => turns(count, runs, seconds)),
      ...simulator(isQuick ? 3_000 : 60_000, runs),
    ]
    print(formatResults(found))
    return Promise.resolve(found)
  },
}

function turns(count: number, runs: number, seconds: number): Result[] {
  const proposals = packed(count)
  const [steps, bytes]: number[][] = [[], []]
  for (let run = 0; run < runs; run++) {
    const reducers = new Reducers()
    const before = reducers.steps
    const rate = perSecond(() => reducers.propose(proposals), seconds)
    const turns = (reducers.committed - 1) / count
    steps!.push((rate * (reducers.steps - before)) / turns)
    const some = (): void => {
      for (let turn = 0; turn < TURNS_PER_SAMPLE; turn++) reducers.propose(proposals)
    }
    bytes!.push(allocated(some, SAMPLES) / TURNS_PER_SAMPLE / count)
  }
  const named = { suite: 'lib', case: `${count} proposals a turn` }
  return [
    summarize({ ...named, metric: 'reducer', unit: 'steps/s', values: steps! }),
    summarize({ ...named, metric: 'allocated', unit: 'B/proposal', values: bytes! }),
  ]
}

/** Measures how many events the simulator handles per second, counted by the lines of its trace. */
function simulator(duration: number, runs: number): Result[] {
  const simulation: Simulation = { nodes: 5, seed: 1, duration }
  const { length } = simulate({ ...simulation, trace: true }).trace!
  const values = Array.from({ length: runs }, () => {
    const began = performance.now()
    simulate(simulation)
    return (length * 1000) / (performance.now() - began)
  })
  const named = { suite: 'lib', case: 'simulator, five servers' }
  return [summarize({ ...named, metric: 'trace', unit: 'events/s', values })]
}
