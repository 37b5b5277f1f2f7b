import { of } from 'rxjs'

/** Reports the error of a callback as RxJS reports the error of a subscriber: by throwing it in a turn of its own. */
export function reportUnhandledError(thrown: unknown): void {
  of(thrown).subscribe((error) => {
    throw error
  })
}

/** Runs a callback of the user. If it throws, the caller continues. */
export function callSafely(callback: () => void): void {
  try {
    callback()
  } catch (error) {
    reportUnhandledError(error)
  }
}
