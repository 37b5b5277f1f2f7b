// Fills the key-value store of any release.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { startNode } from '../rig/child.ts'
import { eventually, waitFor } from '../rig/eventually.ts'
import { freePorts } from '../rig/ports.ts'
import { isReady } from '../rig/processes.ts'
import type { Old } from './fixture.ts'

interface Item {
  readonly key: string
  readonly version: number
  readonly value: string
}

/** Resolves with all keys, once the server answers. */
export const keysAt = (url: string): Promise<Item[]> =>
  waitFor(`the keys at ${url}`, async () => {
    const { items } = (await (await fetch(`${url}/kv`)).json()) as { items: readonly Item[] }
    return items.map(({ key, version, value }) => ({ key, version, value }))
  })

/** Leaves a directory for each id, with a snapshot and a log, and `backup`. Resolves with the keys. */
export async function writeStore({ release, directory, bundle }: Old, ids = 'a'): Promise<Item[]> {
  const program = await bundle('kv/cli.ts')
  const ports = await freePorts(2 * ids.length)
  const places = [...ids].map((id, i) => {
    const [peer, http] = [0, 1].map((n) => `127.0.0.1:${ports[2 * i + n]}`) as [string, string]
    return { id, peer, http }
  })
  const members = places.flatMap((it) => ['--member', `${it.id}=${it.peer},http://${it.http}`])
  const servers = places.map(({ id, peer, http }) =>
    // prettier-ignore
    startNode([program, 'serve', '--id', id, '--data', join(directory, id), '--listen', peer, '--http', http,
      '--segment', '65536', '--snapshot-entries', '8', '--election-timeout', '1000-1500', ...members]),
  )
  let url = ''
  async function send(method: string, key: string, body?: string | Uint8Array<ArrayBuffer>) {
    const response = await fetch(`${url}/kv/${encodeURIComponent(key)}`, {
      method,
      ...(body && { body }),
    })
    if (!response.ok) throw new Error(`${method} ${key}: ${await response.text()}`)
  }
  try {
    for (const { http } of places) await eventually(() => isReady(`http://${http}`), 'readiness')
    // A follower of 0.1 forwards no write.
    const { leader } = (await (await fetch(`http://${places[0]!.http}/status`)).json()) as {
      leader: string
    }
    url = `http://${places.find(({ id }) => id === leader)!.http}`
    for (let n = 0; n < 9; n++) await send('PUT', `seats/${n}`, `adä ${n} 😀`)
    await send('PUT', 'bytes', Uint8Array.of(0, 255, 128))
    await send('DELETE', 'seats/4')
    await send('PUT', 'seats/5', 'changed')
    if (release !== '0.1')
      execFileSync(process.execPath, [
        program,
        'backup',
        join(directory, 'backup'),
        '--servers',
        url,
      ])
    return await keysAt(url)
  } finally {
    await Promise.all(servers.map((server) => server.end()))
  }
}
