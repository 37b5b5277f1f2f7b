import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { startNode } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'

it.each(['SIGTERM', 'the end of the channel'])(
  'a server with a channel to its parent, as in the demo, ends after %s',
  async (cause) => {
    const data = mkdtempSync(join(tmpdir(), 'rxraft-channel-'))
    const [peer, http] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string]
    const place = ['--listen', peer, '--http', http, '--member', `a=${peer},http://${http}`]
    const args = ['dist/kv/cli.js', 'serve', '--id', 'a', '--data', data, ...place]
    onTestFinished(() => rmSync(data, { recursive: true, force: true, maxRetries: 5 }))
    const child = startNode(args, { stdio: ['ignore', 'ignore', 'ignore', 'ipc'] })
    const server = forTest(child).process
    await eventually(async () => (await fetch(`http://${http}/readyz`).catch(() => undefined))?.ok)
    if (cause === 'SIGTERM') server.kill('SIGTERM')
    else server.disconnect()
    await expect.poll(() => server.exitCode).toBe(0)
  },
)
