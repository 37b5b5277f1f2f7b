// Both sides of `rxraft/thread` in one thread, so that virtual time and the sources themselves can run them.
import { noop } from 'rxjs'
import { serverForThread as serverOf } from 'rxraft/coordination'
import { createHandle } from '../../../extensions/thread/handle/createHandle.ts'
import type { AnyReplica } from '../../../extensions/thread/host/calls.ts'
import { serve, type Host } from '../../../extensions/thread/host/serve.ts'
import { Callee } from '../../../extensions/thread/link/callee.ts'
import { Caller } from '../../../extensions/thread/link/caller.ts'
import { Errors } from '../../../extensions/thread/link/errors.ts'
import type { Facts } from '../../../extensions/thread/link/shapes.ts'
import { atEndOfTurn, weightOf } from '../../../extensions/thread/link/wire.ts'

/** Delivers frames in a later turn, as a port does. */
class Lane {
  receive: (frame: Uint8Array) => void = noop
  isPaused = false
  frames = 0
  readonly #waiting: Uint8Array[] = []

  constructor(private readonly later: (work: () => void) => unknown = setImmediate) {}

  readonly post = (frame: Uint8Array): void => {
    this.frames++
    this.#waiting.push(frame)
    this.later(() => this.isPaused || this.drain())
  }

  readonly drain = (): void => {
    while (this.#waiting.length > 0) this.receive(this.#waiting.shift()!)
  }
}

/** Nothing can block here, so the node never waits for the application. `toApplication.isPaused` stands for a blocked one. */
export function handleOf(
  replica: object,
  options: Host['options'] = {},
  later?: (work: () => void) => void,
) {
  const [toNode, toApplication] = [new Lane(later), new Lane(later)]
  const replies: Uint8Array[] = []
  let [received, withdrawals, isPausing] = [0, 0, false]
  const callee = new Callee({
    atEndOfTurn: later ?? atEndOfTurn,
    post: toApplication.post,
    listen: (receive) => (toNode.receive = receive),
    reply: (frame) => replies.push(frame),
    get received() {
      return received
    },
    waitUntil: () => !isPausing,
    countWithdrawal: () => ++withdrawals,
    release: noop,
  })
  const errors = new Errors()
  const caller = new Caller(
    {
      atEndOfTurn: later ?? atEndOfTurn,
      inNextTurn: later ?? setImmediate,
      post: toNode.post,
      listen: (receive) =>
        (toApplication.receive = (frame) => ((received += weightOf(frame)), receive(frame))),
      awaitReply: () => (toNode.drain(), replies.shift()),
      drain: toApplication.drain,
      get withdrawals() {
        return withdrawals
      },
    },
    errors,
  )
  // Pulses go by real time, so a test whose virtual time has ended would warn into later tests.
  serve(replica as AnyReplica, callee, {
    hangTimeout: Infinity,
    options,
    serverOf,
    supervise: noop,
  })
  const { node } = createHandle(caller, caller.ask<Facts>('start'), options.codec)
  /** The node has just paused for long. */
  const pause = (): void => {
    isPausing = true
    callee.waitUntil(() => true)
    isPausing = false
  }
  return { node, errors, toNode, toApplication, pause }
}
