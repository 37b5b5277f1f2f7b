import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { ClassicLevel } from 'classic-level'
import { build } from 'esbuild'
import { ConfigError, DirectoryLocked } from 'rxraft'
import { level } from 'rxraft/storage/level'
import { storageLaws } from 'rxraft/testing'
import { identity, pipe } from 'rxjs'
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { reopen, run, save, saveAll } from '../../extensions/testing/laws/storage/run.ts'
import { temporaryDirectories } from '../adapters/storage/directories.ts'
import { SHOW_ERRORS, startNode } from '../../tools/rig/child.ts'
import { forTest } from '../support/forTest.ts'
import { lacksBrowser, shows, useBrowser } from './browser/dashboard.ts'
import { LONG, itOfVariant } from '../support/releaseTier.ts'

const directory = temporaryDirectories()

/** Bundles a program that counts on `node`, with a snapshot every few entries. */
async function counter(platform: 'node' | 'browser', setUp: string, work: string): Promise<string> {
  const contents = `
    import { raft } from 'rxraft'
    import { level } from 'rxraft/storage/level'
    ${setUp}
    const machine = { initial: 0, apply: (sum, by) => [sum + by, sum + by] }
    const snapshots = { snapshotEntries: 7, snapshotTailBytes: 0 }
    // A browser keeps the real time, in which a host can stand for longer than the default timeout.
    const node = raft({ id: 'a', machine, storage: level(database), ...snapshots, proposeTimeout: Infinity })
    node.connect()
    ${work}`
  const stdin = { contents, resolveDir: '.' }
  const { outputFiles } = await build({
    stdin,
    platform,
    bundle: true,
    format: 'esm',
    write: false,
    external: ['classic-level'],
  })
  return outputFiles[0]!.text
}

describe('level on LevelDB', () => {
  const database = new ClassicLevel(directory())
  let count = 0
  const sublevel = () => database.sublevel(String(count++), { valueEncoding: 'json' })
  afterAll(() => database.close())

  storageLaws(itOfVariant, () => pipe(identity, level(sublevel())))

  it('waits for the disk with each write, and leaves other keys alone', async () => {
    const own = sublevel()
    await own.put('mine', 'kept')
    const batch = vi.spyOn(own, 'batch')
    await saveAll(level(own), [save(1, 1, 'a')])
    const writer = { key: expect.stringContaining('raft/writer/') as string }
    const writes = { key: 'raft/writes' }
    expect(batch.mock.calls).toMatchObject([
      [[writer, writes], { sync: true }],
      [[writer, writes], { sync: true }],
      [[{ key: 'raft/state' }, writer, writes], { sync: true }],
    ])
    expect(await own.get('mine')).toBe('kept')
  })

  it('refuses a path, a database that a node uses, and a locked directory', async () => {
    expect(() => level('./data' as never)).toThrow(ConfigError)
    const first = run(level(database))
    await first.restored()
    await expect(reopen(level(database))).rejects.toThrow(DirectoryLocked)
    await expect(reopen(level(new ClassicLevel(database.location)))).rejects.toThrow(/lock/i)
    first.stop()
  })

  it('a server keeps every acknowledged command over kill -9', LONG, async () => {
    const program = await counter(
      'node',
      `import { ClassicLevel } from 'classic-level'
       const database = new ClassicLevel(${JSON.stringify(directory())})`,
      'for (;;) console.log(String(await node.apply(1)))',
    )
    let acknowledged = 0
    for (const commands of [30, 9, 45, 1]) {
      const child = forTest(startNode(['--input-type=module'], SHOW_ERRORS))
      child.process.stdin!.end(program)
      await child.line(commands - 1)
      await child.end()
      const sums = child.lines().map(Number)
      // The command in flight may have been saved too.
      expect([acknowledged + 1, acknowledged + 2]).toContain(sums[0])
      acknowledged = sums.at(-1)!
    }
  })
})

describe.skipIf(lacksBrowser)('level on IndexedDB', () => {
  const browse = useBrowser()

  it(
    'a node in a page keeps its state over a reload, and keeps a second tab out',
    LONG,
    async () => {
      const script = await counter(
        'browser',
        `import { BrowserLevel } from 'browser-level'
       const database = new BrowserLevel('counter')`,
        `node.status$.subscribe({ error: (error) => document.body.append(error.message) })
       node.ready().then(async () => {
         for (let i = 0; i < 20; i++) document.body.textContent = 'sum ' + (await node.apply(1))
       }, () => {})`,
      )
      const server = createServer((_, response) => {
        response.setHeader('content-type', 'text/html; charset=utf-8')
        response.end(`<script type="module">${script}</script>`)
      })
      await once(server.listen(0, '127.0.0.1'), 'listening')
      onTestFinished(() => void server.close())
      const page = await browse(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
      await shows(page, 'sum 20')
      await page.reload()
      await shows(page, 'sum 40')
      const [tab] = await Promise.all([page.waitForEvent('popup'), page.evaluate('void open("/")')])
      await shows(tab, 'counter is in use')
    },
  )
})
