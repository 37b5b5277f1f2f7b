// An application under a supervisor, with load, and a journal of all that its processes have done.
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished } from 'vitest'
import { eventually } from '../../../tools/rig/eventually.ts'
import { freePorts } from '../../../tools/rig/ports.ts'
import { folderWith, remove } from '../../docs/run.ts'
import { programOf, type CreateSupervisor, type Supervisor } from './supervisors.ts'

/** Follows a program that has `node` and `coordinator`. Each request adds a job. */
const JOURNAL = `
  import { appendFileSync } from 'node:fs'
  import { createServer } from 'node:http'
  import { filter, take } from 'rxjs'

  const note = (kind, value) => appendFileSync('journal', JSON.stringify({ kind, value, pid: process.pid }) + '\\n')
  const describe = (error) => [error, 'in', node.id, 'after', process.uptime(), 's'].join(' ')
  const jobs = coordinator.queue('jobs')
  jobs.work(({ value }) => note('ran', value), { concurrency: 10 }).subscribe()
  coordinator.schedule('tick', '* * * * * *').subscribe(({ due }) => note('fired', due))
  node.status$.pipe(filter(({ identity }) => identity.isConfirmed), take(1)).subscribe(({ identity }) => note('cluster', identity.id))
  node.members$.subscribe(({ voters }) => note('votes', voters.includes(node.id) && voters.length))
  void node.ready().then(() => note('ready'), () => {})
  const server = createServer(({ url }, response) => {
    response.setHeader('connection', 'close')
    jobs.add(url.slice(1)).then(() => response.end(), (error) => response.writeHead(503).end(describe(error)))
  })
  server.listen(process.env.PORT, '127.0.0.1')
  node.onStop(() => server.close())`

interface Line {
  readonly kind: 'ran' | 'fired' | 'cluster' | 'votes' | 'ready'
  readonly value: string | number | false
  readonly pid: number
}

const repeatsIn = <T>(values: readonly T[]): T[] =>
  values.filter((value, at) => values.indexOf(value) !== at)

export class Host {
  readonly added: string[] = []
  /** Requests that a process has answered with an error. */
  readonly refused: string[] = []
  #jobs = 0

  private constructor(
    readonly folder: string,
    readonly supervisor: Supervisor,
    private readonly port: number,
  ) {}

  static async of(create: CreateSupervisor, program = programOf('app.mjs')): Promise<Host> {
    const folder = folderWith('')
    onTestFinished(() => remove(folder))
    const [port] = (await freePorts(1)) as [number]
    const host = new Host(folder, create(folder, { ...process.env, PORT: String(port) }), port)
    appendFileSync(join(folder, 'journal'), '')
    host.deploy(program)
    let output = ''
    onTestFinished(() => void (output = host.supervisor.output()))
    onTestFailed(() => console.error(output.replaceAll(/^report .*\n/gm, '')))
    return host
  }

  deploy(program: string): void {
    writeFileSync(join(this.folder, 'app.mjs'), program + JOURNAL)
  }

  /** Adds jobs during `event`, and until `count` processes serve after it. */
  async goesThrough(event: () => unknown, count: number): Promise<void> {
    let isOver = false
    const load = eventually(async () => this.#add().then(() => isOver), 'the end', {
      within: 600_000,
    })
    try {
      await event()
      await this.#serves(count)
    } finally {
      isOver = true
      await load
    }
  }

  /** The processes that vote, once as many do as `count` processes should have. */
  voters(count: number): Promise<number[]> {
    const wanted = count < 3 ? 1 : 3
    return eventually(async () => {
      const lines = this.#lines('votes')
      const voters = (await this.supervisor.pids()).filter(
        (pid) => lines.findLast((line) => line.pid === pid)?.value === wanted,
      )
      return voters.length === wanted && voters
    }, `${wanted} voters`)
  }

  /** Only a kill can make a job run again. */
  expectNoRepeats(): void {
    expect(repeatsIn(this.#values('ran'))).toEqual([])
    expect(repeatsIn(this.supervisor.output().match(/^report \S+/gm) ?? [])).toEqual([])
  }

  /** One cluster, no firing twice, and no job lost. */
  async expectLaws(): Promise<void> {
    const missing = (): string[] => {
      const ran = new Set(this.#values('ran'))
      return this.added.filter((job) => !ran.has(job))
    }
    await eventually(() => missing().length === 0, 'every job', { instead: missing })
    expect(new Set(this.#values('cluster')).size).toBe(1)
    expect(repeatsIn(this.#values('fired'))).toEqual([])
  }

  async #serves(count: number): Promise<void> {
    const areReady = async (): Promise<boolean> => {
      const pids = await this.supervisor.pids()
      const ready = this.#lines('ready').map(({ pid }) => pid)
      return pids.length === count && pids.every((pid) => ready.includes(pid))
    }
    await eventually(areReady, `${count} ready processes`, { within: 90_000 })
    await this.voters(count)
    const [added, fired] = [this.added.length, this.#lines('fired').length]
    await eventually(() => this.added.length > added, 'a new job')
    await eventually(() => this.#lines('fired').length > fired, 'a new firing')
  }

  async #add(): Promise<void> {
    const job = String(++this.#jobs)
    // A connection that `node:cluster` has given to a dying worker can stay open.
    const signal = AbortSignal.timeout(15_000)
    const response = await fetch(`http://127.0.0.1:${this.port}/${job}`, { signal }).catch(() => {})
    if (response?.ok) this.added.push(job)
    else if (response) this.refused.push(await response.text())
  }

  #lines(kind: Line['kind']): Line[] {
    const lines = readFileSync(join(this.folder, 'journal'), 'utf8').split('\n').slice(0, -1)
    return lines.map((line) => JSON.parse(line) as Line).filter((line) => line.kind === kind)
  }

  #values(kind: Line['kind']): Line['value'][] {
    return this.#lines(kind).map(({ value }) => value)
  }
}
