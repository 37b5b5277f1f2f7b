import type { Caller } from './allow.ts'
import { CheckedStream } from './checkedStream.ts'
import type { Listener } from './listener.ts'
import { lastAnswer } from './liveAnswers.ts'
import { LiveSender } from './liveSender.ts'
import { LogTailer } from './logTailer.ts'
import type { Permissions, Passed } from './permissions.ts'
import type { RequestMemory } from './requestMemory.ts'
import type { Recipient } from './responseBudget.ts'
import type { Responses } from './responses.ts'
import { tailCommits, tailTopic, type StreamTarget } from './streams.ts'
import type { OpenRequests } from './openRequests.ts'

/** Bytes not sent yet at which the server stops reading the log for a client's watches. */
const WATCH_HIGH_WATER_MARK = 1024 * 1024

const isStream = (request: unknown): request is LogTailer<unknown> | LiveSender =>
  request instanceof LogTailer || request instanceof LiveSender

interface Client {
  readonly recipient: Recipient
  readonly caller: Caller
  readonly permissions: Permissions
  readonly responses: Responses
  readonly memory: RequestMemory
}

/** Serves the allowed live queries, commits and watches of one client, as fast as it reads them. */
export class ClientStreams<C, R, Q, A> {
  constructor(
    private readonly listener: Listener<C, R, Q, A>,
    private readonly requests: OpenRequests,
    private readonly client: Client,
  ) {}

  get count(): number {
    return [...this.requests.cancellable].filter(([, request]) => isStream(request)).length
  }

  liveQuery(passed: Passed): undefined {
    this.#start(passed, (target, query) => new LiveSender(this.listener.answersTo, query, target))
  }

  commits(passed: Passed): undefined {
    const from = passed.request.number
    this.#start(passed, (target, stream) => tailCommits(this.listener.node, stream, from, target))
  }

  watch(passed: Passed): undefined {
    const from = passed.request.number
    this.#start(passed, (target, topic) =>
      tailTopic(this.listener.options, topic, from, this.client.caller, target),
    )
  }

  /** The client is ready for the next answer of a live query. */
  more(id: number): undefined {
    const request = this.requests.cancellable.get(id)
    if (request instanceof LiveSender) request.onMore()
  }

  /** Lets the watches go on after they have waited for the client, or for memory. */
  pump(): void {
    for (const [, request] of this.requests.cancellable) if (isStream(request)) request.pump()
  }

  finish(): void {
    for (const [id, request] of [...this.requests.cancellable]) {
      if (request instanceof LiveSender) request.finish((it) => lastAnswer(this.listener.node, it))
      // It goes on elsewhere without a gap, once the connection has ended.
      else this.requests.cancel(id)
    }
  }

  #start(
    passed: Passed,
    tail: (target: StreamTarget, stream: CheckedStream) => LogTailer<unknown> | LiveSender,
  ): undefined {
    const { recipient, responses, memory, permissions } = this.client
    const { id } = passed.request
    // Its argument counts with the streams, and must not keep large queries waiting.
    memory.release(id)
    let hasFailed = false
    const fail = (error: unknown): void => {
      hasFailed = true
      this.requests.fail(id, error)
    }
    const isFull = () =>
      recipient.unsent > WATCH_HIGH_WATER_MARK || !this.listener.budget.hasRoom(recipient)
    try {
      const stream = new CheckedStream(passed, permissions, responses.codec)
      const tailer = tail({ id, responses, isFull, fail }, stream)
      if (!hasFailed) this.requests.cancellable.set(id, tailer)
      tailer.pump()
    } catch (error) {
      fail(error)
    }
  }
}
