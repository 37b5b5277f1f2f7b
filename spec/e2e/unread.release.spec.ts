import { once } from 'node:events'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { startNode } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'
import { put } from './clients.ts'
import { cli, Servers, type Server } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'

describe('a server without a reader', () => {
  let servers: Servers
  let server: Server

  beforeEach(async () => {
    servers = await Servers.create()
    server = servers.start('a', { founders: ['a'] })
    await servers.leader()
  })
  afterEach(() => servers.close())

  test('a server continues when nobody reads its log, and stops cleanly', async () => {
    server.process.stderr!.destroy()
    server.process.stdout!.destroy()
    // This makes the server log a line that nobody reads: the port is for servers.
    await expect(fetch(server.peer)).rejects.toThrow('fetch failed')
    expect(await put(server, 'x', '1')).toBeDefined()
    expect(await servers.stop('a', 'SIGTERM')).toEqual({ code: 0, signal: null })
  })

  test('a server outlives its terminal', async () => {
    server.process.kill('SIGHUP')
    server.process.kill('SIGHUP')
    for (let i = 0; i < 10; i++) expect(await put(server, `${i}`, '1')).toBeDefined()
    expect(await servers.stop('a', 'SIGTERM')).toEqual({ code: 0, signal: null })
  })

  test('`rxraft watch` ends quietly when the reader of its output ends, and the server is not affected', async () => {
    const args = [cli, 'watch', '--from', '1', '--servers', server.http]
    const watch = forTest(startNode(args))
    const ended = once(watch.process, 'close')
    await put(server, 'first', '1')
    await watch.line(0)
    watch.process.stdout!.destroy()
    await eventually(async () => {
      await put(server, 'next', '1')
      return watch.process.exitCode ?? undefined
    }, 'the end of it')
    expect([await ended, watch.stderr]).toEqual([[0, null], ''])
  })
})
