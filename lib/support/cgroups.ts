// `process.constrainedMemory()` reads only the process's own cgroup. A pod, or a slice of systemd, has its limit further up.

const ROOT = '/sys/fs/cgroup'

/** The lowest limit of memory on the way from the process's cgroup to the root. `read` gives '' for a missing file. */
export function cgroupLimit(read: (path: string) => string): number {
  const groups = [...read('/proc/self/cgroup').matchAll(/^\d+:([^:]*):(\/.*)$/gm)]
  const limits = groups.flatMap(([, controllers, path]) => {
    // Version 2 has one hierarchy, which names no controller.
    if (controllers === '') return parentsOf(path!).map((it) => read(`${ROOT}${it}/memory.max`))
    if (!controllers!.split(',').includes('memory')) return []
    return parentsOf(path!).flatMap((group) => [
      read(`${ROOT}/memory${group}/memory.limit_in_bytes`),
      // This includes the groups that a container cannot see, such as its task in ECS.
      /^hierarchical_memory_limit (\d+)$/m.exec(read(`${ROOT}/memory${group}/memory.stat`))?.[1],
    ])
  })
  return Math.min(...limits.map((limit) => Number(limit) || Infinity))
}

/** Includes the root, because a container sees its own cgroup there. */
const parentsOf = (path: string): string[] =>
  path.split('/').map((_, i, names) => names.slice(0, i + 1).join('/'))
