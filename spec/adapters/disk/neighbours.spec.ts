import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { bundle } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { forTest } from '../../support/forTest.ts'
import { temporaryDirectories } from '../storage/directories.ts'

const directory = temporaryDirectories()
const script = await bundle(new URL('neighbourProcess.ts', import.meta.url), directory())
const THREADS = { usesThreadPool: false, workers: 2 }

it.skipIf(process.platform === 'win32').each([
  ['full pool', THREADS],
  ['hanging snapshot', THREADS],
  ['other nodes', THREADS],
  ['forbidden threads', { usesThreadPool: true, workers: 0 }],
  ['threads that fail to start', { usesThreadPool: true }],
])(
  'beside %s, a node votes, commits, begins segments, and lets its process end',
  async (neighbour, seen) => {
    const path = directory()
    mkdirSync(path, { recursive: true })
    execFileSync('mkfifo', [`${path}/fifo`])
    const env = { ...process.env, UV_THREADPOOL_SIZE: '1' }
    const child = forTest(startNode([script, path, `${path}/fifo`, neighbour], { env }))
    expect(await child.endWithin(90_000), child.output()).toEqual({ code: 0, signal: null })
    expect(JSON.parse(child.stdout)).toMatchObject({ count: 12, segments: 6, ...seen })
    expect(readFileSync(`${path}/0/bookmark`, 'utf8')).toContain('"index":14,')
  },
)
