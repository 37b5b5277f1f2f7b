// Prints the limit of the heap in MiB: in the main thread, and in a worker with each of the options in `WORKERS`.
import { once } from 'node:events'
import { isMainThread, parentPort, Worker, type WorkerOptions } from 'node:worker_threads'
import { heapLimit } from '../../../lib/support/memory.ts'

const limits = [heapLimit() / 2 ** 20]
if (isMainThread) {
  // This overwrites the command line that Linux shows, as pm2 does.
  process.title = 'a server'
  for (const options of JSON.parse(process.env['WORKERS']!) as WorkerOptions[])
    limits.push(...((await once(new Worker(process.argv[1]!, options), 'message')) as []))
  console.log(JSON.stringify(limits))
} else parentPort!.postMessage(limits[0])
