import { cpSync, renameSync, rmSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { sqlite } from 'rxraft/machine/sqlite'
import { replica } from 'rxraft/replica'
import { expect } from 'vitest'
import { fileIn, flip, trio } from '../../../extensions/replica/damaged.ts'
import { kept, newDirectory, places, withVoters } from '../../../extensions/replica/support.ts'
import { run } from '../../run.ts'
import { copy, got, gotNotice, type Remedy } from '../remedy.ts'
import { typed } from '../stores.ts'

/** A sum in SQLite, whose file is in the replica's directory. */
const sumIn = (directory: string) => ({
  directory,
  machine: sqlite(join(directory, 'sum.db'), {
    migrations: ['create table sum (n integer); insert into sum values (0)'],
    commands: { add: (db) => void db.run('update sum set n = n + 1') },
    queries: { sum: (db) => db.get('select n from sum') },
  }),
})

/** The script of the manual, which opens a directory as a cluster of one. */
async function readAlone(directory: string, cluster: string): Promise<unknown> {
  const node = await kept(replica({ ...sumIn(directory), cluster, log: false }))
  const sum = await node.read({ type: 'sum' })
  await node.leave()
  return sum
}

/** Each worker counts once. The primary kills the first one, and replaces only those that end by themselves. */
const KILLS_THE_VOTER = `
  import cluster from 'node:cluster'
  import { once } from 'node:events'
  import { replica } from 'rxraft/replica'

  if (cluster.isPrimary) {
    const voter = cluster.fork()
    await once(voter, 'message')
    const standby = cluster.fork()
    await once(standby, 'message')
    voter.kill('SIGKILL')
    await once(standby, 'exit')
    console.log((await once(cluster.fork(), 'message'))[0])
    cluster.disconnect()
  } else {
    const machine = { initial: 0, apply: (count, by) => [count + by, count + by] }
    process.send(await (await replica({ machine, directory: 'data', sameHost: true })).apply(1))
  }`

export const replicaRecovery: Remedy[] = [
  {
    title: 'a process without a vote ends, and the next one takes the place of the killed voter',
    advice: { 'notice replica-restarting': 'start it again' },
    async follow() {
      const { code, stdout, stderr } = await run(KILLS_THE_VOTER)
      got('notice replica-restarting', copy(/(the cluster has no quorum, because .*)/, stderr))
      expect([code, stdout]).toEqual([0, '3\n'])
    },
  },
  {
    title: 'an application reads a trial restore and a copy of its survivor, and then recovers it',
    advice: {
      'trouble Read without a majority': [
        "replica({ machine, directory: 'look', cluster: 'look' })",
        'Give `sqlite()` a copy of its database',
      ],
      'trouble A lost quorum': ["`cluster: 'shop-2'`", 'Replicas join'],
    },
    async follow() {
      const all = await places(3)
      const start = (directories: readonly string[], more = {}) =>
        Promise.all(
          all.map((it, i) => kept(replica({ ...it, ...sumIn(directories[i]!), ...more }))),
        )
      const directories = all.map(({ directory }) => directory)
      const [survivor, root] = [directories[0]!, newDirectory()]
      const [backup, trial, look] = [join(root, 'backup'), join(root, 'trial'), join(root, 'look')]
      const old = await start(directories)
      await old[0]!.ready()
      await old[0]!.apply({ type: 'add' })
      await writeFile(backup, old[0]!.backup())
      await Promise.all(old.map((node) => node.stop()))

      await typed(`restore ${backup} --data ${trial} --id t --cluster trial`)
      expect(await readAlone(trial, 'trial')).toEqual({ n: 1 })

      cpSync(survivor, look, { recursive: true })
      await typed(`recover --data ${look} --unsafe-new-cluster look --yes`)
      expect(await readAlone(look, 'look')).toEqual({ n: 1 })

      await typed(`recover --data ${survivor} --unsafe-new-cluster shop-2 --yes`)
      const renewed = [survivor, newDirectory(), newDirectory()]
      const [, joined] = await start(renewed, { cluster: 'shop-2', bootstrap: undefined })
      await withVoters(joined!, 3)
      expect(await joined!.read({ type: 'sum' })).toEqual({ n: 1 })
    },
  },
  {
    title: 'a replica that has given up heals again when its old folders are gone',
    advice: {
      'notice replica-healed': 'delete them',
      'notice replica-damaged': 'move its folders damaged-N elsewhere',
    },
    async follow() {
      const { nodes, directories, notices, start, whole } = await trio()
      const directory = directories[1]!
      const logged = (code: string) => gotNotice(notices.findLast((it) => it.code === code)!)
      const damage = () => nodes[1]!.stop().then(() => flip(fileIn(directory, /^\d+\.log$/), 20))
      for (let i = 0; i < 2; i++) await damage().then(() => start(1).then(whole))
      await damage()
      await expect(start(1)).rejects.toThrow('healed 2 times')
      logged('replica-damaged')
      for (const name of ['damaged-1', 'damaged-2'])
        renameSync(join(directory, name), join(newDirectory(), name))
      await start(1).then(whole)
      rmSync(copy(/old files in (\S+)\. /, logged('replica-healed')), { recursive: true })
      expect(await nodes[1]!.read(null)).toBe(5)
    },
  },
]
