import { createInterface } from 'node:readline'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { folderWith, remove, start } from '../docs/run.ts'
import { forTest } from '../support/forTest.ts'
import { LONG } from '../support/releaseTier.ts'

/** Gets its id, its HTTP port, and the addresses of all servers. */
const PROGRAM = `
import { createServer } from 'node:http'
import { combine, raft } from 'rxraft'
import { coordinate, coordination } from 'rxraft/coordination'
import { file } from 'rxraft/storage/file'
import { tcp } from 'rxraft/transport/tcp'

const [id, port, a, b, c] = process.argv.slice(2)
const peers = { a, b, c }
const node = raft({
  id,
  members: Object.keys(peers),
  machine: combine(coordination),
  storage: file(id),
  transport: tcp({ id, cluster: 'shop', listen: peers[id], peers }),
})
node.connect()

const shop = coordinate(node)
shop.schedule('report', '* * * * * *').subscribe(({ due }) => console.log(due.toISOString()))
createServer(async (_, response) => response.end(JSON.stringify(await shop.overview().catch(String))))
  .listen(port, '127.0.0.1')
`

it(
  'a schedule misses and doubles no firing when the process that fires is killed',
  LONG,
  async () => {
    const ports = (await freePorts(6)).map(String)
    const peers = ports.slice(3).map((port) => `127.0.0.1:${port}`)
    const folder = folderWith(PROGRAM)
    onTestFinished(() => remove(folder))
    const children = ['a', 'b', 'c'].map((id, i) => forTest(start(folder, id, ports[i]!, ...peers)))
    const times: number[] = []
    let isKillDue = false
    for (const child of children) {
      createInterface(child.process.stdout!).on('line', (line) => {
        const due = Date.parse(line)
        times.push(due)
        // A process that is behind may be taking the next firing already, which would die with it.
        if (isKillDue && Date.now() - due < 500) isKillDue = !child.process.kill('SIGKILL')
      })
    }
    for (const port of ports.slice(0, 3)) {
      const ask = () =>
        fetch(`http://127.0.0.1:${port}`).then((response) => response.text(), String)
      await eventually(async () => (await ask()).includes('"report"'), 'the app')
    }
    const first = times.length
    isKillDue = true
    await Promise.race(children.map(({ exited }) => exited))
    const beforeKill = times.length
    await eventually(() => times.length >= beforeKill + 2)
    const sorted = times.toSorted((a, b) => a - b).slice(first)
    expect(sorted).toEqual(sorted.map((_, i) => sorted[0]! + 1000 * i))
  },
)
