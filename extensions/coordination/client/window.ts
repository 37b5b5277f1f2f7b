import { Observable } from 'rxjs'

/** Returns an operator that keeps at most `size` of its sources subscribed. The others wait in their order. */
export function createWindow(size: number): <T>(source: Observable<T>) => Observable<T> {
  const waiting = new Set<() => void>()
  let free = size
  let isFilling = false
  const fill = (): void => {
    // Sources that end at once must not fill the stack.
    if (isFilling) return
    isFilling = true
    for (const start of waiting) {
      if (free === 0) break
      waiting.delete(start)
      free--
      start()
    }
    isFilling = false
  }
  return (source) =>
    new Observable((subscriber) => {
      const start = (): void => void source.subscribe(subscriber)
      waiting.add(start)
      subscriber.add(() => {
        if (!waiting.delete(start)) free++
        fill()
      })
      fill()
    })
}
