/**
 * The minimum that a durable commit costs: one write with fdatasync, then one round trip over loopback, for
 * one command at a time.
 */
import { once } from 'node:events'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { Disk } from './ceiling/disk.ts'
import { connectWithRetry } from './ceiling/reach.ts'
import { drive, type CommandObserver } from '../harness/load.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../harness/worker.ts'

async function start({ id, members, directory }: WorkerConfig): Promise<RunningSubject> {
  const { port } = members.find((member) => member.id === id)!
  if (id !== members[0]!.id) {
    const server = createServer({ noDelay: true }, (socket) => socket.pipe(socket))
    await once(server.listen(port, '127.0.0.1'), 'listening')
    return { leads: false }
  }
  const disk = new Disk(join(directory, `${id}.log`), false)
  const echo = await connectWithRetry(members[1]!.port)
  const submit = (command: Uint8Array, settle: CommandObserver): void =>
    disk.write([command], () => {
      echo.once('data', () => settle.applied())
      echo.write(command)
    })
  return { leads: true, drive: (load, meter) => drive(submit, load, meter) }
}

runWorker(start)
