import { EventEmitter } from 'node:events'
import { raft } from 'rxraft'
import { memory } from 'rxraft/storage/memory'
import { expect, it, onTestFinished, vi } from 'vitest'
import { stopAll, whatToTry, type DemoServer } from '../../kv/cli/serve/demo.ts'
import { stopSignal$ } from '../../cli/signals.ts'

const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGBREAK', 'SIGHUP'] as const

function pretend(platform: NodeJS.Platform): void {
  const spy = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform)
  onTestFinished(() => spy.mockRestore())
}

const machine = { initial: 0, apply: (n: number) => [n, n] as const }

const LISTENERS = {
  'the program': () => stopSignal$.subscribe(),
  handleSignals: () =>
    raft({ id: 'a', machine, handleSignals: true, log: false, storage: memory() }).connect(),
}

it.each([
  ['win32', 'the program', [1, 1, 1, 1]],
  ['win32', 'handleSignals', [1, 1, 1, 1]],
  ['linux', 'the program', [1, 1, 0, 0]],
  ['linux', 'handleSignals', [1, 1, 0, 0]],
] as const)('on %s, %s listens for the signals that mean a stop', (platform, name, expected) => {
  pretend(platform)
  const before = SIGNALS.map((signal) => process.listenerCount(signal))
  const added = () => SIGNALS.map((signal, i) => process.listenerCount(signal) - before[i]!)
  const listening = LISTENERS[name]()
  expect(added()).toEqual(expected)
  listening.unsubscribe()
  expect(added()).toEqual([0, 0, 0, 0])
})

it.each([
  ['win32', 'taskkill -f -pid 7\n', 'curl.exe -N', 'disconnect'],
  ['linux', 'kill -9 7 ', 'curl -N', 'SIGTERM'],
] as const)(
  'on %s, the demo names commands of that system, and stops its servers gently',
  async (platform, kill, curl, stop) => {
    pretend(platform)
    const events = new EventEmitter()
    const stops: string[] = []
    const end = (how = 'disconnect') => (stops.push(how), events.emit('exit'))
    const state = { pid: 7, exitCode: null, signalCode: null, connected: true }
    const child = Object.assign(events, state, { kill: end, disconnect: end })
    const servers = [{ member: { id: 'a', http: 'http://a' }, child }] as unknown as DemoServer[]
    expect(whatToTry(servers)).toContain(kill)
    expect(whatToTry(servers)).toContain(curl)
    await stopAll(servers)
    expect(stops).toEqual([stop])
  },
)
