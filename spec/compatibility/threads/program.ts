// Prints how values cross to a replica, and to one in a thread. The argument is a new directory.
import { join } from 'node:path'
import { isMainThread, workerData } from 'node:worker_threads'
import { replica } from 'rxraft/replica'
import { exposeReplica, startThread } from 'rxraft/thread'
import { crossingsOf, machine } from './crossings.ts'

const optionsIn = (directory: string) =>
  ({
    ...{ machine, directory, file: { unsafeNoFsync: true } },
    log: false,
  }) as const

if (isMainThread) {
  const directory = process.argv[2]!
  const direct = await crossingsOf(await replica(optionsIn(join(directory, 'replica'))))
  const options = { workerData: join(directory, 'thread'), hangTimeout: 120_000 }
  const handle = await startThread<typeof machine>(new URL(import.meta.url), options)
  console.log(JSON.stringify({ replica: direct, handle: await crossingsOf(handle) }))
} else await exposeReplica(optionsIn(workerData as string))
