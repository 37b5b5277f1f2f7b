// `process.constrainedMemory()` reads only the process's own cgroup. A pod, or a slice of systemd, has its limit further up.

const ROOT = '/sys/fs/cgroup'

/** The lowest limit of memory on the way from the process's cgroup to the root. `read` gives '' for a missing file. */
export function cgroupLimit(read: (path: string) => string): number {
  const groups = [...read('/proc/self/cgroup').matchAll(/^\d+:([^:]*):(\/.*)$/gm)]
  const files = groups.flatMap(([, controllers, path]) => {
    // Version 2 has one hierarchy, which names no controller.
    if (controllers === '') return parentsOf(path!).map((group) => `${ROOT}${group}/memory.max`)
    if (!controllers!.split(',').includes('memory')) return []
    return parentsOf(path!).map((group) => `${ROOT}/memory${group}/memory.limit_in_bytes`)
  })
  return Math.min(...files.map((file) => Number(read(file)) || Infinity))
}

/** Includes the root, because a container sees its own cgroup there. */
const parentsOf = (path: string): string[] =>
  path.split('/').map((_, i, names) => names.slice(0, i + 1).join('/'))
