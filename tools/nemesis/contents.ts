import { send } from '../../extensions/admin/httpClient/httpRequest.ts'
import { PREFIX } from './clients.ts'
import type { Write } from './operations.ts'
import type { Server } from './server.ts'

/** All keys of one server, with their values and the indexes that wrote them. */
export interface Contents {
  readonly id: string
  readonly items: ReadonlyMap<string, { readonly value: string; readonly version: number }>
}

const TIMEOUT_MS = 5_000

/** Reads the local data of one server. */
export async function readContents({ id, url }: Server): Promise<Contents> {
  const items = new Map<string, { value: string; version: number }>()
  for (let after = '', more = true; more;) {
    const path = `/kv?consistency=stale&prefix=${PREFIX}&limit=1000&after=${after}`
    const { body } = await send(url, { method: 'GET', path }, TIMEOUT_MS)
    const page = JSON.parse(body.toString()) as {
      readonly items: readonly { key: string; value: string; version: number }[]
      readonly more: boolean
    }
    for (const { key, value, version } of page.items) items.set(key, { value, version })
    after = page.items.at(-1)?.key ?? ''
    more = page.more
  }
  return { id, items }
}

/** All servers must have the same data, and each key must be as new as its last acknowledged write. */
export function differences(all: readonly Contents[], writes: readonly Write[]): string[] {
  const last = new Map<string, number>()
  for (const { key, outcome } of writes) {
    if (typeof outcome === 'number') last.set(key, Math.max(outcome, last.get(key) ?? 0))
  }
  const first = all[0]
  return [
    ...all.flatMap(({ id, items }) =>
      [...last]
        .filter(([key, index]) => (items.get(key)?.version ?? 0) < index)
        .map(
          ([key, index]) =>
            `${id} has version ${items.get(key)?.version} of ${key}, expected ${index}`,
        ),
    ),
    ...all.slice(1).flatMap((other) => disagreement(first!, other)),
  ]
}

function disagreement(one: Contents, other: Contents): string[] {
  const keys = [...new Set([...one.items.keys(), ...other.items.keys()])]
  const key = keys.find((text) => describe(one, text) !== describe(other, text))
  if (key === undefined) return []
  return [`${one.id} holds ${key} = ${describe(one, key)}, ${other.id} ${describe(other, key)}`]
}

function describe({ items }: Contents, key: string): string {
  const item = items.get(key)
  return item === undefined ? 'nothing' : `${item.value} at ${item.version}`
}
