import { ForksPoolWorker, type PoolRunnerInitializer } from 'vitest/node'

const NAME = 'small-heaps'
const MAX_HEAP = 400 * 2 ** 20

class Worker extends ForksPoolWorker {
  override readonly name = NAME
  readonly reportMemory = true
  #heap = 0

  override async start(): Promise<void> {
    await super.start()
    this.on('message', ({ usedMemory }: { usedMemory?: number }) => {
      this.#heap = usedMemory ?? this.#heap
    })
  }

  canReuse(): boolean {
    return this.#heap < MAX_HEAP
  }
}

/**
 * Replaces a shared process once its heap is large. A process keeps all that its specs have loaded,
 * and each restart of libsql collects garbage in the whole heap.
 */
export const smallHeaps: PoolRunnerInitializer = {
  name: NAME,
  createPoolWorker: (options) => new Worker(options),
}
