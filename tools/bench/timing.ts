/** Repeats `work` for `seconds`, and returns how often it ran per second. */
export function perSecond(work: () => void, seconds: number): number {
  const began = performance.now()
  const end = began + seconds * 1000
  let count = 0
  for (let together = 1; ; together = Math.min(together * 2, 1024)) {
    for (let i = 0; i < together; i++) work()
    count += together
    const now = performance.now()
    if (now >= end) return (count * 1000) / (now - began)
  }
}
