import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { compile } from '../../../tools/rig/bundle.ts'
import { startNode } from '../../../tools/rig/child.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { forTest } from '../../support/forTest.ts'

const isStopped = (pid: string): boolean => /\) T /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'))

/** Starts a child, a grandchild and a child that a test has stopped. Each line of input begins or ends the pause. */
const program = (pauses: string) => `
  const { pauseDescendants } = await import(${JSON.stringify(pauses)})
  const { spawn } = await import('node:child_process')
  const start = (code) => spawn('sh', ['-c', code], { stdio: ['ignore', 1, 2] })
  start('sleep 600 & echo running $$ $!; wait')
  start('echo stopped $$; kill -STOP $$')
  let resume
  process.stdin.on('data', () => (resume = resume ? resume() : pauseDescendants()))`

it.skipIf(process.platform !== 'linux')(
  'a pause of the slow host stops all descendants, and leaves stopped what a test has stopped',
  async () => {
    const pauses = compile('tools/rig/host/pauses.ts', { rxraft: 'sources' })
    const args = ['--input-type=module', '-e', program(pauses)]
    const host = forTest(startNode(args, { detached: true }))
    await host.line(1)
    const [running, stopped] = host
      .lines()
      .sort()
      .map((line) => line.split(' ').slice(1))
    await eventually(() => stopped!.every(isStopped), 'the stop')
    expect(running!.map(isStopped)).toEqual([false, false])

    host.process.stdin!.write('pause\n')
    await eventually(() => running!.every(isStopped), 'the pause')
    host.process.stdin!.write('go on\n')
    await eventually(() => !running!.some(isStopped), 'the end of the pause')
    expect(stopped!.map(isStopped)).toEqual([true])
  },
)
