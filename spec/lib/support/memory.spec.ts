import v8 from 'node:v8'
import { expect, it, onTestFinished, vi } from 'vitest'
import { cgroupLimit } from '../../../lib/support/cgroups.ts'
import { containerBytes, heapBytes, heapLimit, oldSpace } from '../../../lib/support/memory.ts'

const MIB = 2 ** 20

it.each([
  { host: 'no limits', heap: 4_144, expected: 4_096 },
  { host: 'a container of 256 MiB', heap: 259, container: 256, expected: 128 },
  { host: 'a flag on Node.js 24', heap: 320, flags: '--max-old-space-size=128', expected: 128 },
  { host: 'Bun', heap: 184, bun: '1.5.0', expected: Infinity },
  { host: 'Bun in a container', heap: 184, bun: '1.5.0', container: 1_024, expected: 512 },
])('the heap with $host', ({ heap, container = 0, flags = '', bun, expected }) => {
  const statistics = { ...v8.getHeapStatistics(), heap_size_limit: heap * MIB }
  vi.spyOn(v8, 'getHeapStatistics').mockReturnValue(statistics)
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(container * MIB)
  vi.spyOn(process, 'versions', 'get').mockReturnValue({ ...process.versions, node: '20', bun })
  vi.spyOn(process, 'execArgv', 'get').mockReturnValue([flags])
  onTestFinished(() => void vi.restoreAllMocks())
  // The cgroups of the host that runs this test count too.
  expect(heapBytes() / MIB).toBe(Math.min(expected, containerBytes() / 2 / MIB))
  if (container > 0) expect(containerBytes() / MIB).toBe(container)
})

it.each([
  ['the default of Node.js 20', 20, 4_144, '', 4_096],
  ['the default of Node.js 20 in a small container', 20, 524, '', 512],
  ['the default of Node.js 24', 24, 4_288, '', 4_096],
  ['the last of two flags', 20, 112, '--max-old-space-size=512 --max_old_space_size=64', 64],
  ['a percentage', 24, 1_216, '--max-old-space-size=64 --max-old-space-size-percentage=25', 1_024],
  ['a percentage after a space', 24, 704, '--max-old-space-size-percentage 12.5', 512],
  ['a small young generation', 24, 4_102, '--max-semi-space-size=2', 4_096],
  ['a flag that came too late', 20, 4_144, '--max-old-space-size=8192', 4_096],
])('the old space with %s', (_, major, whole, flags, expected) => {
  const facts = { major, flags, whole: whole * MIB, memory: 4_096 * MIB, ofThread: {} }
  expect(oldSpace(facts) / MIB).toBe(expected)
})

it.each([
  ['a size that V8 has read', 304, '--max-old-space-size=256', 256],
  ['a lower size that came too late', 4_144, '--max-old-space-size=256', 4_096],
  ['a higher size that came too late', 524, '--max-old-space-size=1024', 512],
  ['a young size that V8 has read', 4_480, '--max-semi-space-size=128', 4_096],
  ['a young size that came too late', 262, '--max-semi-space-size=128', 256],
  ['both sizes', 448, '--max-old-space-size=256 --max-semi-space-size=50', 256],
])('the old space with %s, in a variable that may have changed', (_, whole, doubtful, expected) => {
  const facts = { major: 20, flags: '', whole: whole * MIB, memory: 4_096 * MIB, ofThread: {} }
  expect(oldSpace({ ...facts, doubtful }) / MIB).toBe(expected)
})

it('a variable that the program sets does not change the limit of its heap', () => {
  const limit = heapLimit()
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=64')
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(heapLimit()).toBe(limit)
})

it.each([
  ['no cgroups', '', {}, Infinity],
  ['no limit', '0::/a', { '/a/memory.max': 'max\n' }, Infinity],
  ['a container', '0::/', { '/memory.max': '5\n' }, 5],
  ['a parent', '0::/pod/app', { '/pod/memory.max': '5\n', '/pod/app/memory.max': 'max\n' }, 5],
  ['a lower parent', '0::/pod/app', { '/pod/memory.max': '5\n', '/pod/app/memory.max': '9\n' }, 5],
  ['version 1', '5:cpu:/b\n4:memory:/a/b\n0::/', { '/memory/a/memory.limit_in_bytes': '5\n' }, 5],
  ['version 1 in Docker', '4:memory:/docker/1', { '/memory/memory.limit_in_bytes': '5\n' }, 5],
  [
    'version 1 with a task that the container cannot see',
    '9:memory:/ecs/task/container',
    {
      '/memory/memory.limit_in_bytes': '9223372036854771712\n',
      '/memory/memory.stat': 'rss 1\nhierarchical_memory_limit 5\nhierarchical_memsw_limit 3\n',
    },
    5,
  ],
])('the limit of %s', (_, groups, files: Record<string, string>, expected) => {
  const read = (path: string) =>
    path === '/proc/self/cgroup' ? groups : (files[path.replace('/sys/fs/cgroup', '')] ?? '')
  expect(cgroupLimit(read)).toBe(expected)
})
