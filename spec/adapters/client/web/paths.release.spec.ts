import { setTimeout } from 'node:timers/promises'
import { describe, expect, it, vi } from 'vitest'
import { eventually } from '../../../../tools/rig/eventually.ts'
import { PATHS, RealSite } from './realSite.ts'
import type { ServerState } from './shopProcess.ts'
import { Traffic } from './traffic.ts'
import { SLOW, type LinkSpeed } from './virtualLink.ts'

interface Fault {
  /** The server that the clients try first. */
  readonly home: 'leader' | 'follower'
  readonly strike?: (site: RealSite, home: ServerState) => Promise<unknown>
  readonly speed?: LinkSpeed
  readonly needsNginx?: boolean
  readonly kills?: boolean
}

const FAULTS: Record<string, Fault> = {
  'a killed leader': {
    home: 'leader',
    strike: (site, home) => site.end(home, 'SIGKILL'),
    kills: true,
  },
  'a cut-off follower': { home: 'follower', strike: (site, home) => site.cutOff(home) },
  'a cut-off leader': { home: 'leader', strike: (site, home) => site.cutOff(home) },
  'a rolling deploy': {
    home: 'follower',
    strike: async (site) => {
      for (const server of site.servers) {
        expect(await site.end(server, 'SIGTERM')).toBe(0)
        await site.start(server.index)
      }
    },
  },
  'a reload of nginx': {
    home: 'follower',
    strike: (site) => site.nginx!.reload(),
    needsNginx: true,
  },
  'a slow link': { home: 'follower', speed: SLOW },
}

/** Leaves processor time to the sites that run beside this one. */
const ROUND_GAP_MS = 50

describe.runIf(process.platform === 'linux')(
  'with real servers, each kind of request works',
  () => {
    for (const [faultName, fault] of Object.entries(FAULTS)) {
      for (const [pathName, path] of Object.entries(PATHS)) {
        if (fault.needsNginx && !path.nginx) continue
        it.concurrent(`through ${pathName}, and ${faultName}`, async (test) => {
          const site = await RealSite.open(path, test)
          const home = await site.find(fault.home)
          await site.publish(home, fault.speed)
          // As in docs/guide/clients.md: Node.js never closes a connection that it was handing to a killed worker.
          const options = fault.kills && path.isPortShared ? { connectTimeout: 4000 } : {}
          const traffic = new Traffic(() => site.client(options), undefined, test.onTestFinished)
          await eventually(() => traffic.isReady, 'the lock and the live query')
          await traffic.round()
          expect(home.connections).toBeGreaterThan(0)
          let isOver = false
          const rounds = (async () => {
            while (!isOver) await Promise.all([traffic.round(), setTimeout(ROUND_GAP_MS)])
            await traffic.round()
          })()
          try {
            await fault.strike?.(site, home)
          } finally {
            isOver = true
            await rounds
          }
          traffic.releaseLock()
          await vi.waitFor(() => traffic.expectComplete(), { timeout: 45_000 })
        })
      }
    }
  },
)
