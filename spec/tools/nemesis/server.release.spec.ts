import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { loopback } from '../../../tools/nemesis/network.ts'
import { ProcessFaults } from '../../../tools/nemesis/processFaults.ts'
import { Server } from '../../../tools/nemesis/server.ts'

let directory: string
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'rxraft-nemesis-'))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

/** Starts a server that cannot run, and returns whether its exit is excused. */
async function isExcused(faults: ProcessFaults): Promise<boolean> {
  const [site] = await loopback(['a'])
  const server = new Server('a2', site!, directory, faults, ['--no-such-option'])
  server.start()
  const exit = await vi.waitUntil(() => server.exits[0], { timeout: 20_000 })
  await server.end()
  return exit.isExcused
}

describe('a server on a failing disk', () => {
  it('its exit is excused, even if it started after the fault', async () => {
    const faults = new ProcessFaults(directory, 'a', {})
    faults.failFlushes('fails')
    expect(await isExcused(faults)).toBe(true)
    faults.mendFlushes()
    expect(await isExcused(faults)).toBe(false)
  })
})
