import { Observable, type Subscriber } from 'rxjs'

/** Subscribers by key, so that a value costs no time for those of other keys. */
export class Observers<K, T> {
  readonly #subscribers = new Map<K, Set<Subscriber<T>>>()

  of(key: K): Observable<T> {
    return new Observable((subscriber) => {
      const subscribers = this.#subscribers.get(key) ?? new Set()
      this.#subscribers.set(key, subscribers.add(subscriber))
      return () => {
        subscribers.delete(subscriber)
        if (subscribers.size === 0) this.#subscribers.delete(key)
      }
    })
  }

  notify(key: K, value: T): void {
    for (const subscriber of [...(this.#subscribers.get(key) ?? [])]) subscriber.next(value)
  }

  notifyAll(value: T): void {
    for (const key of [...this.#subscribers.keys()]) this.notify(key, value)
  }
}
