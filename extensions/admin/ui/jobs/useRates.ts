import { useMemo, useRef } from 'preact/hooks'
import type { QueueInfo } from 'rxraft/coordination'
import type { QueueRow } from '../../coordination/columns.ts'

/** A rate is the mean over this many readings. */
const READINGS = 10

interface Reading {
  readonly at: number
  readonly completed: ReadonlyMap<string, number>
}

/** Adds to each queue its rate, from the second reading on. */
export function useRates(queues: readonly QueueInfo[] | undefined): QueueRow[] {
  const readings = useRef<readonly Reading[]>([])
  return useMemo(() => {
    if (queues === undefined) return []
    const [at, earlier] = [performance.now(), readings.current.slice(-READINGS)]
    readings.current = [
      ...earlier,
      { at, completed: new Map(queues.map((it) => [it.name, it.completed])) },
    ]
    return queues.map((queue) => {
      const first = earlier.find(({ completed }) => completed.has(queue.name))
      if (first === undefined) return queue
      const done = Math.max(0, queue.completed - first.completed.get(queue.name)!)
      return { ...queue, rate: (1000 * done) / (at - first.at) }
    })
  }, [queues])
}
