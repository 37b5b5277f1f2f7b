import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { freePorts } from '../../../tools/rig/ports.ts'
import { forTest } from '../../support/forTest.ts'

it.skipIf(process.platform === 'win32')("no reconnect waits for Node's thread pool", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-pool-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const fifo = join(directory, 'fifo')
  execFileSync('mkfifo', [fifo])
  const program = compile('spec/adapters/net/fullPoolProcess.ts', { rxraft: 'sources' })
  const env = { ...process.env, UV_THREADPOOL_SIZE: '1' }
  const child = forTest(startNode([program, fifo, ...(await freePorts(16)).map(String)], { env }))
  const outcomes = Object.entries(JSON.parse(await child.line(0)) as Record<string, string>)
  expect(outcomes).toHaveLength(9)
  expect(outcomes.filter(([, outcome]) => outcome !== 'works')).toEqual([])
})
