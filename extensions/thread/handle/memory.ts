import { exhaustMap, map, merge, noop } from 'rxjs'
import { gaugeOfProcess } from '../../../node/memory/gauge.ts'
import type { Life } from './life.ts'

/** The counterpart of `host/memory.ts`. */
export function reportMemory(life: Life): void {
  const gauge = gaugeOfProcess()
  if (gauge === undefined) return
  const report = (isCollected: boolean): void => {
    const { heap, young, buffers } = gauge.read()
    life.caller.tell('memory.report', heap + young + buffers, isCollected)
  }
  const collected$ = life.stream('memory.collectionWanted$').pipe(
    exhaustMap(() => gauge.collect('eager').catch(noop)),
    map(() => true),
  )
  report(false)
  merge(collected$, life.stream('pulse$').pipe(map(() => false))).subscribe({
    next: report,
    error: noop,
  })
}
