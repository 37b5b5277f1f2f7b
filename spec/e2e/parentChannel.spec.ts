import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { eventually } from '../../tools/rig/eventually.ts'

it.each(['SIGTERM', 'the end of the channel'])(
  'a server with a channel to its parent, as in the demo, ends after %s',
  async (cause) => {
    const data = mkdtempSync(join(tmpdir(), 'rxraft-channel-'))
    const [peer, http] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string]
    const place = ['--listen', peer, '--http', http, '--member', `a=${peer},http://${http}`]
    const args = ['dist/kv/cli.js', 'serve', '--id', 'a', '--data', data, ...place]
    const server = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'ignore', 'ipc'] })
    onTestFinished(() => {
      server.kill('SIGKILL')
      rmSync(data, { recursive: true, force: true, maxRetries: 5 })
    })
    await eventually(async () => (await fetch(`http://${http}/readyz`).catch(() => undefined))?.ok)
    if (cause === 'SIGTERM') server.kill('SIGTERM')
    else server.disconnect()
    await expect.poll(() => server.exitCode).toBe(0)
  },
)
