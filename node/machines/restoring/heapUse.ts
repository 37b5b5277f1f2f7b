import type { Spare } from '../../../lib/codec/longPieces.ts'
import { FULL, gaugeOfProcess } from '../../memory/gauge.ts'

/** What a snapshot, a restore and a replay know of their memory, in bytes. Each figure includes garbage. */
export interface HeapUse {
  /** Where V8 ends the thread. */
  readonly limit: number
  /** All objects. The young ones of a restore survive, and can outgrow a small heap by themselves. */
  used(): number
  /** The objects outside the young generation. */
  lasting(): number
  /** The share of its container that the process would take with so many bytes more. */
  containerShare(more: number): number
  readonly spare: () => Spare
}

/** The container is for so many `processes` like this one. */
export function heapUseOfProcess(processes?: () => number): HeapUse | undefined {
  const gauge = gaugeOfProcess(processes)
  if (gauge === undefined) return undefined
  return {
    limit: gauge.limits.heap,
    used() {
      const { heap, young } = gauge.read()
      return heap + young
    },
    lasting: () => gauge.read().heap,
    containerShare: (more) => (gauge.read().container + more) / gauge.limits.container,
    spare() {
      const [{ heap, container }, { limits }] = [gauge.read(), gauge]
      return {
        heap: FULL.heap * limits.heap - heap,
        container: FULL.container * limits.container - container,
        heapLimit: Math.min(limits.heap, limits.container / 2),
      }
    },
  }
}
