import { useEffect, useState } from 'preact/hooks'
import type { Observable } from 'rxjs'

/** The latest value of an Observable, and `initial` before the first one. Subscribes while the component is shown. */
export function useObservable<T>(source$: Observable<T>, initial: T): T {
  const [value, setValue] = useState(initial)
  useEffect(() => {
    const subscription = source$.subscribe((next) => setValue(() => next))
    return () => subscription.unsubscribe()
  }, [source$])
  return value
}
