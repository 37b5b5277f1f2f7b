import { defer, fromEvent, merge } from 'rxjs'
import { stopMessages, stopSignals } from 'rxraft/internal'

/** Emits when the process is asked to stop. */
export const stopSignal$ = defer(() =>
  merge(stopMessages(), ...stopSignals().map((name) => fromEvent(process, name))),
)
