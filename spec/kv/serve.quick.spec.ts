import { createServer } from 'node:http'
import { join } from 'node:path'
import { lastValueFrom, map, Subject, tap, toArray } from 'rxjs'
import { TestScheduler } from 'rxjs/testing'
import { afterEach, describe, expect, it } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { parseAddress } from '../../extensions/admin/addresses.ts'
import { throttleWithBackoff } from '../../extensions/admin/monitoring/throttleWithBackoff.ts'
import { serve } from '../../kv/serve.ts'
import type { ServeOptions } from '../../kv/serveOptions.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { containing, listen, stopAll } from './support.ts'

afterEach(stopAll)

const temporary = temporaryDirectories()

/** Options of a server that joins a cluster. */
function joining(contacts: readonly string[], ports: readonly number[]): ServeOptions {
  const [peer, http] = ports.map((port) => `127.0.0.1:${port}`)
  return {
    id: 'd',
    cluster: 'rxraft',
    data: join(temporary(), 'd'),
    members: [],
    listen: peer!,
    http: parseAddress(http!),
    maxValueBytes: 1024,
    joinOptions: {
      id: 'd',
      cluster: 'rxraft',
      contacts,
      as: 'voters',
      peer: peer!,
      http: `http://${http}`,
    },
  }
}

describe('a server that cannot reach the cluster to join', () => {
  it('a server that cannot reach a cluster names all contacts, and ends when it is stopped', async () => {
    const [one, two, ...own] = await freePorts(4)
    const contacts = [`http://127.0.0.1:${one}`, `http://127.0.0.1:${two}`]
    const stop$ = new Subject<void>()
    const lines$ = serve({ ...joining(contacts, own), stop$ }).pipe(
      tap(() => stop$.next()),
      map(({ message }) => message),
    )
    const lines = await lastValueFrom(lines$.pipe(toArray()))
    expect(lines).toEqual([containing('d cannot reach the cluster: ')])
    for (const contact of contacts) expect(lines[0]).toContain(`${contact} cannot be reached`)
    expect(lines[0]).toContain("correct '--join'")
  })

  it('a server that is joining ends at once, even if a contact does not respond', async () => {
    const asked$ = new Subject<void>()
    const silent = createServer(() => asked$.next())
    const contact = await listen(silent)
    const closed = new Promise((resolve) =>
      silent.on('connection', (socket) => socket.on('close', resolve)),
    )
    const options = joining([contact], await freePorts(2))
    const lines = lastValueFrom(serve({ ...options, stop$: asked$ }).pipe(toArray()))
    expect(await lines).toEqual([])
    await closed
    silent.close()
  })
})

it('a lasting condition is logged less and less often', () => {
  const scheduler = new TestScheduler((actual, expected) => expect(actual).toEqual(expected))
  scheduler.run(({ hot, expectObservable }) => {
    const every6s$ = hot('a 5999ms b 5999ms c 5999ms d 5999ms e 5999ms f 5999ms (g|)')
    expectObservable(every6s$.pipe(throttleWithBackoff())).toBe('a 11999ms c 23999ms (g|)')
  })
})
