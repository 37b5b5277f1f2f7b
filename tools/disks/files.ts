import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { historyOf, type FileCell, type Place } from './cells.ts'
import { Cluster, copy } from './cluster.ts'
import { DAMAGES, DIRECTORY_DAMAGES, FILES, PAGE_DAMAGES, type Damage } from './damages.ts'
import { Experiment, Hang, hasHealed, textOf } from './experiment.ts'
import { handle, HANDLINGS } from './handlings.ts'
import type { Keys } from './journal.ts'
import type { Outcome } from './outcome.ts'

/** How long replicas that may wait are watched: several elections, and longer than a bootstrap takes. */
const WATCH_MS = 6_000

/** Damages a file of one replica, or the same file of two. */
export function damageFile(cell: FileCell, place: Place): Promise<Outcome> {
  const history = historyOf(place.root, cell)
  const keys = JSON.parse(readFileSync(`${history}/keys`, 'utf8')) as Keys
  const experiment = new Experiment(cell.machine, keys)
  const cluster = new Cluster(experiment, cell.size, place)
  copy(`${history}/now`, `${place.home}/now`)
  return experiment.run(async () => {
    await cluster.startAll()
    const leader = await cluster.findLeader()
    await new Situation(cell, experiment, cluster, leader, `${history}/old`).play()
  })
}

class Situation {
  /** The damaged replica. */
  readonly victim: number
  /** Has all that the victim has. With `two`, it is damaged too. */
  readonly other: number
  /** Lacks the last writes if the others crash. */
  readonly third: number

  constructor(
    private readonly cell: FileCell,
    private readonly experiment: Experiment,
    private readonly cluster: Cluster,
    leader: number,
    private readonly old: string,
  ) {
    const isLeader = cell.who === 'leader' || cell.who === 'alone'
    this.victim = isLeader ? leader : (leader + 1) % 3
    this.other = isLeader ? (leader + 1) % 3 : leader
    this.third = (leader + 2) % 3
  }

  async play(): Promise<void> {
    const { cell, experiment, cluster, victim, other, third } = this
    const damaged = cell.who === 'two' ? [victim, other] : [victim]
    for (const n of damaged) {
      await experiment.check(cluster.at(n))
      if (['older', 'copy-in-passes'].includes(cell.damage))
        copy(cluster.directoryOf(n), `${cluster.directoryOf(n)}.earlier`)
    }
    if (cell.when === 'crashed') await cluster.stop(third)
    await experiment.write(cluster.at(victim), 3)
    for (const n of damaged) await experiment.check(cluster.at(n))
    if (cell.when === 'crashed') await cluster.crash(victim, other)
    if (cell.when === 'stopped') await cluster.stop(...damaged)
    if (!damaged.every((n) => this.#damage(n))) experiment.missed = 'the damage changes nothing'
    else if (cell.who === 'two') await this.#judgeTwo()
    else await this.#judgeOne()
    if (cell.damage in HANDLINGS && damaged.some((n) => this.#hasSetAside(n)))
      experiment.violate('heals-without-damage', 'its own files were sound')
  }

  #hasSetAside(n: number): boolean {
    const directory = this.cluster.directoryOf(n)
    const folders = [directory, `${directory}.real`].filter((folder) => existsSync(folder))
    return folders.some((folder) => readdirSync(folder).some((name) => name.includes('damaged')))
  }

  /** Returns whether it has changed the file. */
  #damage(n: number): boolean {
    const { file, damage } = this.cell
    const directory = this.cluster.directoryOf(n)
    if (file === undefined) {
      const wholes: Partial<Record<string, (directory: string) => void>> = DIRECTORY_DAMAGES
      if (damage in HANDLINGS) handle(damage, directory, `${this.old}/${n}`)
      else wholes[damage]?.(directory)
      return true
    }
    const name = FILES[file].find(directory)
    if (name === undefined) return false
    const read = (path: string) => ({ path, bytes: readFileSync(path) })
    const target = read(`${directory}/${name}`)
    const older = [`${directory}.earlier`, `${this.old}/${n}`]
      .filter((folder) => existsSync(folder))
      .map((folder) => `${folder}/${file === 'snapshot' ? FILES[file].find(folder) : name}`)
      .filter((path) => existsSync(path))
      .map(read)
      .filter(({ bytes }) => !bytes.equals(target.bytes))
    const all: Record<string, Damage> = { ...DAMAGES, ...PAGE_DAMAGES }
    return all[damage]!({ ...target, older }) !== false
  }

  /** Two damaged replicas may refuse or wait, but no replica may serve less than was acknowledged. */
  async #judgeTwo(): Promise<void> {
    const { cell, experiment, cluster, victim, other, third } = this
    if (cell.when === 'crashed') await cluster.start(third)
    const serves = async (n: number): Promise<boolean> =>
      (await this.#refusalOf(async () => {
        await experiment.check(n === third ? cluster.at(n) : await cluster.start(n))
      })) === undefined
    // Without damage, all must serve.
    const watch = (n: number) =>
      Promise.race([serves(n), ...(cell.file ? [sleep(WATCH_MS, false)] : [])])
    const count = (await Promise.all([victim, other, third].map(watch))).filter(Boolean).length
    experiment.notes.add(`${count} of 3 serve`)
    if (count < 3 && !cell.file) experiment.violate('stays-down', 'a sound replica refuses')
  }

  /** One damaged replica must serve again, unless it is alone. */
  async #judgeOne(): Promise<void> {
    const { cell, experiment, cluster, victim, other, third } = this
    if (cell.when === 'running') {
      const refusal = await this.#refusalOf(() => this.#use())
      if (refusal === undefined && cell.who === 'leader') await this.#addNewcomer()
    }
    const restart = () => this.#restart().then(() => this.#use())
    let refusal = await this.#refusalOf(
      cell.when === 'crashed' ? () => this.#returnFirst() : restart,
    )
    // A node that finds damage while it runs stops, and its supervisor starts it again.
    if (refusal !== undefined) refusal = await this.#refusalOf(restart)
    const served = hasHealed(cluster.directoryOf(victim)) ? 'healed' : 'served again'
    if (served === 'healed' && !cell.file && cell.when !== 'running')
      experiment.violate('heals-without-damage', 'its own files were sound')
    if (refusal === undefined) experiment.notes.add(served)
    else if (cell.who === 'alone' && cell.file) experiment.notes.add('refused alone')
    else experiment.violate('stays-down', refusal)
    if (cell.who === 'alone') return
    if (refusal === undefined && cell.who === 'leader' && cell.when === 'stopped')
      await this.#addNewcomer()
    await experiment.write(cluster.at(third), 1)
    for (const n of [other, third]) await this.#checkSound(n, 'a sound replica')
  }

  /** The damaged replica and the one that is behind come back first. They may wait, but must not forget. */
  async #returnFirst(): Promise<void> {
    const { experiment, cluster } = this
    const behind = await cluster.start(this.third)
    const started = cluster.start(this.victim)
    const checked = started.then(() => experiment.check(behind))
    await Promise.race([checked.catch(() => {}), sleep(WATCH_MS / 2)])
    await cluster.start(this.other)
    await started
    await this.#use()
  }

  async #restart(): Promise<void> {
    await this.cluster.stop(this.victim)
    await this.cluster.start(this.victim)
  }

  async #use(): Promise<void> {
    const server = this.cluster.at(this.victim)
    // A query that meets a broken page only fails. The next command stops the node.
    await this.experiment.check(server).finally(() => this.experiment.write(server, 2))
    await this.experiment.check(server)
  }

  /** The newcomer gets the snapshot of the damaged replica, if that can lead. */
  async #addNewcomer(): Promise<void> {
    const { node, isLeader } = this.cluster.at(this.victim)
    const leader = this.cluster.servers.find((server) => server.isLeader)
    if (!isLeader) await leader?.node.promises.transfer(node.id).catch(() => {})
    await this.cluster.start(3)
    await this.#checkSound(3, 'the newcomer')
  }

  async #checkSound(n: number, who: string): Promise<void> {
    await this.experiment.check(this.cluster.at(n), 'spread').catch((error: unknown) => {
      this.experiment.violate(error instanceof Hang ? 'hang' : 'spread', `${who}: ${textOf(error)}`)
    })
  }

  async #refusalOf(work: () => Promise<void>): Promise<string | undefined> {
    try {
      await work()
      return undefined
    } catch (error) {
      this.experiment.expectCoded(error)
      return textOf(error)
    }
  }
}
