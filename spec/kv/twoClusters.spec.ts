import { join } from 'node:path'
import { filter, firstValueFrom, lastValueFrom, Subject, type Observable } from 'rxjs'
import { waitForDirectory } from 'rxraft/storage/file'
import { expect, it, onTestFinished } from 'vitest'
import { parseAddress } from '../../extensions/admin/addresses.ts'
import { wasMember } from '../../kv/serve/membership/membershipMarker.ts'
import type { LogLine } from '../../extensions/admin/monitoring/logLine.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { serve } from '../../kv/serve.ts'
import type { ServeOptions } from '../../kv/serveOptions.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { whenReady } from '../e2e/servers.ts'
import { newDirectory } from '../extensions/replica/support.ts'
import { rxraft } from './rxraft.ts'
import { LONG } from '../support/releaseTier.ts'

const temporary = temporaryDirectories()

async function place(id: string) {
  const [peer, http] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string]
  const own = { id, peer, http: `http://${http}` }
  const same = { id, cluster: 'rxraft' }
  const alone: ServeOptions = {
    ...same,
    data: join(temporary(), id),
    listen: peer,
    http: parseAddress(http),
    members: [own],
    maxValueBytes: 1024,
    segmentSize: 1 << 16,
  }
  const joining = (contact: string): ServeOptions => ({
    ...alone,
    members: [],
    joinOptions: { ...own, ...same, contacts: [contact], as: 'voters' },
  })
  return { ...own, alone, joining }
}

function start(options: ServeOptions) {
  const lines: LogLine[] = []
  const running = serve(options).subscribe((line) => lines.push(line))
  onTestFinished(() => running.unsubscribe())
  return { lines }
}

const first = (lines$: Observable<LogLine>): Promise<LogLine> =>
  firstValueFrom(lines$.pipe(filter(({ code }) => code !== 'role-changed')))

it('status and top compare the identities of the given servers', async () => {
  const all = [await place('a'), await place('b')]
  for (const { alone } of all) start(alone)
  await Promise.all(all.map(whenReady))
  const servers = ['--servers', all.map(({ http }) => http).join()]
  const status = await rxraft('status', '--check', ...servers)
  expect(status.code).toBe(4)
  expect(status.out).toMatch(/^Two clusters answer.\n\w{8}… \(a\) and \w{8}… \(b\) share no data/)
  expect((await rxraft('top', '--once', ...servers)).out).toContain('Two clusters answer.')
})

it('a restored directory with --join waits for its contact, and is refused then', async () => {
  const [a, b, nobody] = [await place('a'), await place('b'), await place('x')]
  start(a.alone)
  await whenReady(a)
  const backup = join(newDirectory(), 'backup')
  await rxraft('backup', backup, '--servers', a.http)
  const restore = ['--data', b.alone.data, '--id', 'b', '--cluster', 'rxraft']
  expect(await rxraft('restore', backup, ...restore)).toMatchObject({ code: 0 })

  expect(await first(serve(b.joining(nobody.http)))).toMatchObject({ code: 'join-waiting' })
  await expect(lastValueFrom(serve(b.joining(a.http)))).rejects.toMatchObject({
    code: 'outside-cluster',
    message: expect.stringMatching(/\(b\), but '--join' names cluster \w{8}… \(a\)/) as unknown,
  })
})

it(
  'the last voter restarts while its contact is down, and warns if another cluster comes there',
  LONG,
  async () => {
    const [a, b] = [await place('a'), await place('b')]
    const stop$ = new Subject<void>()
    const stopped = lastValueFrom(serve({ ...b.alone, stop$ }))
    await whenReady(b)
    await expect.poll(() => wasMember(b.alone.data)).toBe(true)
    stop$.next()
    await stopped
    await waitForDirectory(b.alone.data)

    const { lines } = start(b.joining(a.http))
    await whenReady(b)
    start(a.alone)
    await expect.poll(() => lines.map(({ code }) => code)).toContain('other-cluster')
  },
)
