import { ConfigError } from '../../../../lib/protocol/errors.ts'
import { assertAtMost, assertEqual } from '../assertions.ts'
import { eventually } from '../eventually.ts'
import type { Law } from '../law.ts'
import { startProcess, type OtherProcess, type StorageModule } from './otherProcess.ts'
import { batch, entriesOf, logAfter, reopen, run, save, type Run } from './run.ts'

const SAVES = Array.from({ length: 200 }, (_, i) => save(i + 1, 1, 'a', batch(i + 1, 1, [`${i}`])))

/** The laws that one node at a time owns a disk. */
export function ownerLaws(it: Law, source: StorageModule): void {
  const { module } = Object(source) as Partial<StorageModule>
  if (!module) {
    throw new ConfigError('module', module, 'the path of a module that exports createStorage')
  }
  const law = (title: string, check: (start: () => Promise<OtherProcess>) => Promise<void>) =>
    it(title, () => onNewDisk(source, check))

  law(
    'refuses a second node and a second process, while the first one continues',
    async (start) => {
      const [first, second] = await Promise.all([start(), start()])
      const owner = run(first.storage)
      await owner.restored()
      const loaded = {
        process: await loads(run(second.storage)),
        node: await loads(run(first.storage)),
      }
      assertEqual({ loaded }, { loaded: { process: false, node: false } })
      owner.save$.next(SAVES[0]!)
      await owner.acknowledged(1)
    },
  )

  law('loads in at most one of several processes that start at once', async (start) => {
    const processes = await Promise.all([start(), start(), start()])
    const loaded = await Promise.all(processes.map(({ storage }) => loads(run(storage))))
    assertAtMost(loaded.filter(Boolean).length, 1)
  })

  law('passes to the next process after kill -9, with every acknowledged save', async (start) => {
    const [first, second] = await Promise.all([start(), start()])
    const owner = run(first.storage)
    await owner.restored()
    for (const save of SAVES) {
      owner.save$.next(save)
      if (save.sequence <= 20) await owner.acknowledged(save.sequence)
    }
    await first.kill()
    let refusal: unknown
    // A database server may need a moment to notice that its client is dead.
    const { batches } = await eventually(
      () => reopen(second.storage).catch((error: unknown) => void (refusal = error)),
      'the next process to load',
      { within: 45_000, instead: () => String(refusal) },
    )
    const found = entriesOf(batches)
    assertEqual(found, logAfter(SAVES).slice(0, Math.max(found.length, owner.saved.length)))
  })
}

const loads = (node: Run): Promise<boolean> =>
  node.restored().then(
    () => true,
    () => false,
  )

/** Kills the processes and removes their directory afterwards. */
async function onNewDisk(
  source: StorageModule,
  check: (start: () => Promise<OtherProcess>) => Promise<void>,
): Promise<void> {
  const { mkdtemp, rm } = process.getBuiltinModule('node:fs/promises')
  const path = process.getBuiltinModule('node:path')
  const directory = await mkdtemp(
    path.join(process.getBuiltinModule('node:os').tmpdir(), 'rxraft-'),
  )
  const started: Promise<OtherProcess>[] = []
  try {
    await check(() => {
      started.push(startProcess(source, directory))
      return started.at(-1)!
    })
  } finally {
    await Promise.allSettled(started.map(async (other) => (await other).kill()))
    await rm(directory, { recursive: true, force: true, maxRetries: 5 })
  }
}
