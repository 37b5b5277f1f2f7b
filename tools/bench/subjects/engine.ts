/** The published engine, with a load from within the leader's process. */
import type { RaftNode } from 'rxraft'
import { propose } from 'rxraft/operators'
import { commands, drive, fail, sampling, type Load } from '../harness/load.ts'
import type { Meter } from '../harness/meter.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../harness/worker.ts'
import { sum } from '../machine.ts'
import { leads, run } from '../node.ts'

type Node = RaftNode<Uint8Array, number>

async function start(config: WorkerConfig): Promise<RunningSubject> {
  const node: Node = run(
    config,
    sum,
    config.mode === 'default' ? { electionTimeout: [150, 300] } : {},
  )
  return {
    leads: await leads(node),
    drive: (load, meter) => {
      if (config.mode === 'propose') driveOperator(node, load, meter)
      else drive((command, settle) => node.submit(command, settle), load, meter)
    },
  }
}

/** Lets the operator `propose` keep the commands in flight: it reads an endless source at its own pace. */
function driveOperator(node: Node, load: Load, meter: Meter): void {
  if (!('outstanding' in load))
    throw new TypeError('the operator `propose` supports closed loops only')
  const { outstanding } = load
  const every = sampling(outstanding)
  const began: number[] = []
  let index = 0
  const source = endlessCommands(outstanding, every, began, meter)
  propose(node, { concurrency: outstanding })(source).subscribe({
    next: () => {
      if (index++ % every === 0) meter.sample(performance.now() - began.shift()!)
      meter.count++
    },
    error: fail,
  })
}

function* endlessCommands(
  count: number,
  every: number,
  began: number[],
  meter: Meter,
): Generator<Uint8Array> {
  const round = commands(count)
  for (let index = 0; meter.isOn; index = (index + 1) % count) {
    if (index % every === 0) began.push(performance.now())
    yield round[index]!
  }
}

runWorker(start)
