import { readdirSync, readFileSync } from 'node:fs'
import { atExit } from '../atExit.ts'

interface Process {
  readonly pid: number
  readonly parent: number
  readonly isStopped: boolean
}

/** The fields 3 and 4 of proc_pid_stat(5). */
function processes(): Process[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .flatMap((name) => {
      try {
        const stat = readFileSync(`/proc/${name}/stat`, 'utf8')
        const [state, parent] = stat.slice(stat.lastIndexOf(')') + 2).split(' ')
        return [{ pid: Number(name), parent: Number(parent), isStopped: state === 'T' }]
      } catch {
        // It has just ended.
        return []
      }
    })
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** Stops all descendants of this process, as a hypervisor stops a guest. The returned function lets them go on. */
export function pauseDescendants(): () => void {
  const paused: number[] = []
  // Parents stop first, so none starts or stops a child meanwhile.
  for (let parents = [process.pid]; parents.length > 0;) {
    const children = processes().filter(({ parent }) => parents.includes(parent))
    // What a test has stopped must stay so.
    for (const { pid } of children.filter(({ isStopped }) => !isStopped)) {
      signal(pid, 'SIGSTOP')
      paused.push(pid)
    }
    parents = children.map(({ pid }) => pid)
  }
  const resume = (): void => {
    cancel()
    for (const pid of paused.splice(0).reverse()) signal(pid, 'SIGCONT')
  }
  const cancel = atExit(resume)
  return resume
}
