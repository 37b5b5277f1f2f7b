/** Lets a promise fail before anybody awaits it. */
export function unobserved<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {})
  return promise
}
