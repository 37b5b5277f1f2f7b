import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { expect, it, onTestFinished } from 'vitest'
import { freePorts } from '../../bench/harness/ports.ts'
import { eventually } from '../support/eventually.ts'
import { blocksOf } from './blocks.ts'
import { folderWith, remove, start } from './run.ts'

it(
  "the guide's Express app misses and doubles no firing when the instance that fires is killed",
  { timeout: 120_000 },
  async () => {
    const { code } = blocksOf('docs/guide/getting-started.md').find(({ marks }) =>
      marks.includes('app.mjs'),
    )!
    const ports = (await freePorts(6)).map(String)
    const folder = folderWith(
      code
        .replace("'* * * * *'", "'* * * * * *'")
        .replace(/770(\d)/g, (_, n) => ports[2 + Number(n)]!),
    )
    const children = ['a', 'b', 'c'].map((id, i) => start(folder, id, ports[i]!))
    const exits = children.map((child) => once(child, 'exit'))
    onTestFinished(async () => {
      for (const child of children) child.kill('SIGKILL')
      await Promise.all(exits)
      remove(folder)
    })
    const times: number[] = []
    let isKillDue = false
    for (const child of children) {
      createInterface(child.stdout).on('line', (line) => {
        const due = Date.parse(line.split(' ')[0]!)
        times.push(due)
        // A process that is behind may be taking the next firing already, which would die with it.
        if (isKillDue && Date.now() - due < 500) isKillDue = !child.kill('SIGKILL')
      })
    }
    for (const port of ports.slice(0, 3)) {
      const ask = () =>
        fetch(`http://127.0.0.1:${port}`).then((response) => response.text(), String)
      await eventually(async () => (await ask()).includes('"report"'), 'the app', {
        within: 60_000,
      })
    }
    const first = times.length
    isKillDue = true
    await Promise.race(exits)
    const beforeKill = times.length
    await eventually(() => times.length >= beforeKill + 2)
    const sorted = times.toSorted((a, b) => a - b).slice(first)
    expect(sorted).toEqual(sorted.map((_, i) => sorted[0]! + 1000 * i))
  },
)
