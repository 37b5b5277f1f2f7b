import { startNode, WITH_CHANNEL } from '../rig/child.ts'
import type { Options } from './options.ts'
import { profiles, type Run } from './profiles.ts'
import { summaryOf, type Summary } from './totals.ts'

/** A worker runs one seed at a time. */
type Task = Pick<Options, 'nodes' | 'seconds' | 'profile'> & { readonly seed: number }

export const runOf = ({ seed, nodes, seconds }: Task): Run => ({
  seed,
  nodes,
  duration: seconds * 1000,
})

/** Runs the seeds that the parent process sends, until it disconnects. */
export function runWorker(): void {
  const answer = async (task: Task): Promise<void> => {
    process.send!(summaryOf(await profiles[task.profile].simulate(runOf(task))))
  }
  process.on('message', (task: Task) => void answer(task))
}

/** Distributes the seeds over processes of `program`, which call {@link runWorker}. */
export async function shareSeeds(
  program: string,
  { seeds, nodes, seconds, profile, jobs }: Options,
  onSummary: (summary: Summary) => void,
): Promise<void> {
  const waiting = seeds[Symbol.iterator]()
  const run = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const worker = startNode([...process.execArgv, program, '--worker'], WITH_CHANNEL).process
      let isDone = false
      const serve = (): void => {
        const next = waiting.next()
        if (next.done !== true) {
          worker.send({ seed: next.value, nodes, seconds, profile } satisfies Task)
          return
        }
        isDone = true
        worker.disconnect()
      }
      worker.on('message', (summary: Summary) => {
        onSummary(summary)
        serve()
      })
      worker.on('error', reject)
      worker.on('exit', (code, signal) => {
        if (isDone) resolve()
        else reject(new Error(`a worker process exited early with ${signal ?? `code ${code}`}`))
      })
      serve()
    })
  await Promise.all(Array.from({ length: jobs }, run))
}
