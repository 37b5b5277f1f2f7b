/**
 * The baseline: three processes that replicate commands without a protocol. The first one accepts commands,
 * the others follow it. There are no elections, no terms and no recovery.
 */
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { Disk } from './ceiling/disk.ts'
import { follow } from './ceiling/follower.ts'
import { Leader } from './ceiling/leader.ts'
import { connectWithRetry } from './ceiling/reach.ts'
import { drive } from '../harness/load.ts'
import { runWorker, type RunningSubject, type WorkerConfig } from '../harness/worker.ts'

async function start({ id, members, directory, mode }: WorkerConfig): Promise<RunningSubject> {
  const disk = new Disk(join(directory, `${id}.log`), mode === 'blocking')
  const { port } = members.find((member) => member.id === id)!
  if (id !== members[0]!.id) {
    const server = createServer({ noDelay: true }, (socket) => follow(disk, socket))
    await once(server.listen(port, '127.0.0.1'), 'listening')
    return { leads: false }
  }
  const sockets = await Promise.all(members.slice(1).map((member) => connectWithRetry(member.port)))
  const leader = new Leader(disk, sockets as [Socket, Socket])
  return {
    leads: true,
    drive: (load, meter) => drive((command, settle) => leader.submit(command, settle), load, meter),
  }
}

runWorker(start)
