import type { Worker } from 'node:worker_threads'
import type { CallName, FollowUp } from './calls.ts'

// The calls and slots for a thread have consecutive numbers. Between them it waits for the bell, and not in its event loop.
// An append lies in the mailbox, which saves a commit the cost of a message. Everything else is a message.

/** The integers of the mailbox: the number of the latest call or slot, and that of the call in the mailbox. */
const [BELL, BOXED] = [0, 1]

/** Where its other parts begin, in bytes: the five arguments of the write with the follow-up's four, and the text. */
const [NUMBERS_AT, TEXT_AT, MAILBOX_BYTES] = [8, 80, 512]

/** The longest text that is sure to fit, in characters. */
const MAX_TEXT = (MAILBOX_BYTES - TEXT_AT) >> 2

/** A text instead of a file, so that the bundle of an application contains it. */
export const PROGRAM = `
const fs = require('node:fs')
const { parentPort, workerData: mailbox } = require('node:worker_threads')
const integers = new Int32Array(mailbox, 0, 2)
const numbers = new Float64Array(mailbox, ${NUMBERS_AT}, 9)
const bytes = Buffer.from(mailbox)
const line = Buffer.alloc(${MAILBOX_BYTES})
const slots = []
let handled = 0

const fail = (error) => parentPort.postMessage({ error: { ...error, message: error.message } })

function run(name, args, followUp) {
  if ((name === 'read' || name === 'write') && typeof args[1] === 'number') args[1] = slots[args[1]]
  let result
  try {
    const call = fs[name + 'Sync']
    result = (call.native ?? call)(...args)
  } catch (error) {
    return fail(error)
  }
  parentPort.postMessage(typeof result === 'number' ? result : { result })
  try {
    if (followUp && result === followUp.after) fs.writeSync(followUp.fd, followUp.text, followUp.at ?? 0)
  } catch {}
}

function runBoxed() {
  const fd = numbers[5], after = numbers[6], at = numbers[8], length = bytes.copy(line, 0, ${TEXT_AT}, ${TEXT_AT} + numbers[7])
  numbers[7] = 0
  let written
  try {
    written = fs.writeSync(numbers[0], slots[numbers[1]], numbers[2], numbers[3], numbers[4])
  } catch (error) {
    return fail(error)
  }
  parentPort.postMessage(written)
  try {
    if (written === after) fs.writeSync(fd, line, 0, length, at)
  } catch {}
}

function runUntilMessage() {
  for (;;) {
    while (Atomics.load(integers, ${BELL}) === handled) Atomics.wait(integers, ${BELL}, handled)
    handled = (handled + 1) | 0
    if (Atomics.load(integers, ${BOXED}) !== handled || numbers[7] === 0) return
    runBoxed()
  }
}

parentPort.on('message', (message) => {
  if (Array.isArray(message)) run(...message)
  else slots.push(message)
  runUntilMessage()
})
parentPort.postMessage('started')
runUntilMessage()`

export type Outcome = { readonly error?: { message: string }; readonly result?: unknown }

/** A number is a result, and the fastest message. */
export type Answer = 'started' | number | Outcome

/** The thread takes a mailbox without a text for empty, so that it repeats no call when the numbers wrap around. */
const fits = ({ length }: string): boolean => length > 0 && length <= MAX_TEXT

/** The main thread's end of {@link PROGRAM}. */
export class Mailbox {
  readonly #memory = new SharedArrayBuffer(MAILBOX_BYTES)
  readonly #integers = new Int32Array(this.#memory, 0, 2)
  readonly #numbers = new Float64Array(this.#memory, NUMBERS_AT, 9)
  readonly #text = Buffer.from(this.#memory, TEXT_AT)
  #sent = 0
  readonly worker: Worker

  constructor(start: (memory: SharedArrayBuffer) => Worker) {
    this.worker = start(this.#memory)
  }

  sendSlot(slot: Uint8Array): void {
    this.worker.postMessage(slot)
    this.#ring()
  }

  /** The mailbox is free when the thread has answered all earlier calls with a follow-up. */
  send(name: CallName, args: readonly unknown[], isFree: boolean, followUp?: FollowUp): void {
    if (isFree && followUp?.after !== undefined && fits(followUp.text)) {
      this.#numbers.set(args as readonly number[])
      this.#numbers[5] = followUp.fd
      this.#numbers[6] = followUp.after
      this.#numbers[7] = this.#text.write(followUp.text)
      this.#numbers[8] = followUp.at ?? 0
      Atomics.store(this.#integers, BOXED, this.#sent + 1)
    } else this.worker.postMessage([name, args, followUp])
    this.#ring()
  }

  #ring(): void {
    this.#sent = (this.#sent + 1) | 0
    Atomics.store(this.#integers, BELL, this.#sent)
    Atomics.notify(this.#integers, BELL)
  }
}
