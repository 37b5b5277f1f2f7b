/** The published engine, with metrics that can be switched on and off under load. */
import { Observable, type Subscription } from 'rxjs'
import type { Trace } from 'rxraft'
import { metrics } from 'rxraft/metrics'
import { drive } from '../harness/load.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../harness/worker.ts'
import { sum } from '../machine.ts'
import { leads, run } from '../node.ts'

async function start(config: WorkerConfig): Promise<RunningSubject> {
  const node = run(config, sum)
  let subscription: Subscription | undefined
  let spent = 0
  let began = 0
  const timed$ = new Observable<Trace>((subscriber) => {
    spent = 0
    began = performance.now()
    return node.trace$.subscribe((trace) => {
      const before = performance.now()
      subscriber.next(trace)
      spent += performance.now() - before
    })
  })
  return {
    leads: await leads(node),
    drive: (load, meter) => drive((command, settle) => node.submit(command, settle), load, meter),
    actions: {
      metrics: (mode) => {
        subscription?.unsubscribe()
        if (mode === 'off') return
        subscription = metrics(mode === 'timed' ? { ...node, trace$: timed$ } : node).subscribe()
      },
      share: () => spent / (performance.now() - began),
    },
  }
}

runWorker(start)
