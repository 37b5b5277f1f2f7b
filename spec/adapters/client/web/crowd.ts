import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { WebSocket } from 'ws'
import { connect, type ConnectOptions } from 'rxraft/client'
import { compile } from '../../../../tools/rig/bundle.ts'
import { startNode } from '../../../../tools/rig/child.ts'
import { eventually } from '../../../../tools/rig/eventually.ts'
import { freePorts } from '../../../../tools/rig/ports.ts'
import { removeDirectory } from '../../../support/removeDirectory.ts'
import type { Action, Report } from './crowdProcess.ts'

/** Starts a cluster of `crowdProcess.ts`, each server with a heap of so many MiB. */
export async function startServers(count: number, heap: number) {
  const directory = mkdtempSync(join(tmpdir(), 'rxraft-crowd-'))
  onTestFinished(() => removeDirectory(directory))
  const program = compile('spec/adapters/client/web/crowdProcess.ts', { rxraft: 'sources' })
  const ports = await freePorts(2 * count)
  const discover = ports.splice(count).map((port) => `127.0.0.1:${port}`)
  const servers = ports.map((port, i) => {
    const options = {
      directory: join(directory, String(i)),
      ...(count > 1 && { discover, listen: discover[i], bootstrap: { until: '2999-01-01' } }),
    }
    const flags = ['--expose-gc', `--max-old-space-size=${heap}`]
    const child = startNode([...flags, program, JSON.stringify({ port, options })])
    onTestFinished(async () => void (await child.end()))
    let lines = 0
    const ask = async (action: Action = 'report'): Promise<Report> => {
      child.process.stdin!.write(`${action}\n`)
      return JSON.parse(await child.line(lines++)) as Report
    }
    const until = (holds: (report: Report) => boolean) =>
      eventually(async () => holds(await ask()), String(holds))
    return { ask, until }
  })
  await Promise.all(servers.map(({ ask }) => ask()))
  const urls = ports.map((port) => `ws://127.0.0.1:${port}/clients`)
  const pages: { close(): void }[] = []
  const closePages = (): void => pages.splice(0).forEach((page) => page.close())
  onTestFinished(closePages)
  const openPage = (options: Partial<ConnectOptions> = {}) => {
    const page = connect({
      servers: urls,
      cluster: 'shop',
      WebSocket,
      timeout: Infinity,
      ...options,
    })
    pages.push(page)
    return page
  }
  return { servers, openPage, closePages }
}
