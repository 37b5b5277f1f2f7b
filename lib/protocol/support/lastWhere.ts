/** Binary search: the last number below `length` for which `holds` is true, or -1. It must be true up to some number, and false after it. */
export function lastWhere(length: number, holds: (position: number) => boolean): number {
  let low = -1
  let high = length - 1
  while (low < high) {
    const middle = (low + high + 1) >> 1
    if (holds(middle)) low = middle
    else high = middle - 1
  }
  return low
}
