import { cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { firstValueFrom } from 'rxjs'
import { metrics, prometheusText } from 'rxraft/metrics'
import { replica } from 'rxraft/replica'
import { expect, it } from 'vitest'
import { contentOf, fileIn, flip, machine, trio } from './damaged.ts'
import { kept, newDirectory } from './support.ts'
import { LONG } from '../../support/releaseTier.ts'

it(
  'replicas heal each kind of damage, keep their old files, and give up at the third in a day',
  LONG,
  async () => {
    const { nodes, directories, notices, start, whole } = await trio(() => ({
      snapshotTailBytes: 0,
    }))
    const damages: [number, (directory: string) => void][] = [
      [1, (directory) => flip(fileIn(directory, /\.(snap|state)$/), 4096 + 32)],
      [2, (directory) => flip(join(directory, 'identity'), 20)],
      [1, (directory) => flip(join(directory, 'replica.json'), 10)],
      [2, (directory) => rmSync(join(directory, 'identity'))],
    ]
    for (const node of nodes) await node.promises.snapshot()
    for (const [i, [n, damage]] of damages.entries()) {
      const [{ id }, directory] = [nodes[n]!, directories[n]!]
      await nodes[n]!.stop()
      damage(directory)
      const before = contentOf(directory)
      writeFileSync(join(directory, 'app.log'), 'of the application')
      delete before['app.log']
      const node = await start(n)
      expect(node.id).not.toBe(id)
      const folder = join(directory, i < 2 ? 'damaged-1' : 'damaged-2')
      expect(contentOf(folder)).toEqual({ ...before, 'damage.json': expect.any(String) as string })
      expect(readdirSync(directory)).toContain('app.log')
      expect(notices.findLast(({ code }) => code === 'replica-healed')?.message).toContain(folder)
      await whole()
      expect(await node.apply(1)).toBe(6 + i)
    }

    const { id } = nodes[1]!
    await nodes[1]!.stop()
    const restarted = await start(1)
    expect(restarted.id).toBe(id)
    expect(prometheusText(await firstValueFrom(metrics(restarted)))).toMatch(
      /_damaged_folders\S* 2$/m,
    )

    await restarted.stop()
    flip(fileIn(directories[1]!, /^\d+\.log$/), 20)
    const before = contentOf(directories[1]!)
    await expect(start(1)).rejects.toThrow('healed 2 times within 24 hours')
    // The other two servers go on logging, so this start gets a log of its own.
    const messages: string[] = []
    const refused = start(1, { id, log: ({ message }) => messages.push(message) })
    await expect(refused).rejects.toMatchObject({ code: 'corrupt-log' })
    expect(messages.at(-1)).toContain('its id is fixed')
    await expect(replica({ machine, directory: directories[1]! })).rejects.toMatchObject({
      code: 'corrupt-log',
    })
    expect(contentOf(directories[1]!)).toEqual(before)
  },
)

it('a replica on an old copy stops with DiskLost, and heals at its next start', LONG, async () => {
  const { nodes, directories, start, whole } = await trio()
  const [directory, copy] = [directories[1]!, newDirectory()]
  await nodes[1]!.stop()
  cpSync(directory, copy, { recursive: true })
  const { id } = await start(1)
  await whole()
  await nodes[1]!.apply(1)
  await nodes[1]!.apply(1)
  await nodes[1]!.stop()
  rmSync(directory, { recursive: true })
  cpSync(copy, directory, { recursive: true })

  // An application may end its process in this handler.
  const names = await new Promise((resolve, reject) => {
    const error = () => resolve(readdirSync(directory))
    start(1, { beforeStart: (node) => node.role$.subscribe({ error }) }).catch((cause: Error) => {
      if (cause.name !== 'DiskLost') reject(cause)
    })
  })
  expect(names).toContain('disk-lost')
  expect((await start(1)).id).not.toBe(id)
  await whole()
  expect(await nodes[1]!.read(null)).toBe(7)
})

it.each([
  ['read', 'replica.json'],
  ['write', 'replica.json.new'],
])('a start that cannot %s its record rejects, and the next one works', async (_, name) => {
  const directory = newDirectory()
  const options = { machine, directory, log: false as const, file: { segmentSize: 1 << 16 } }
  await (await replica(options)).stop()
  rmSync(join(directory, 'replica.json'))
  mkdirSync(join(directory, name))
  await expect(replica(options)).rejects.toMatchObject({ code: 'storage' })
  rmSync(join(directory, name), { recursive: true })
  await (await kept(replica(options))).ready()
})
