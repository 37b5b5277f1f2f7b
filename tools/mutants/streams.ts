import type { Mutant } from './mutant.ts'
import { calm } from './settings.ts'

const STREAMS = 'node/streams'

const defects: readonly Omit<Mutant, 'known'>[] = [
  {
    name: 'failure-unmarked',
    defect: 'A reader takes a failed command for a successful one.',
    file: `${STREAMS}/pages.ts`,
    find: '!failed.has(index)',
    replace: 'true',
  },
  {
    name: 'repeated-request-followed',
    defect: 'A reader gets a request as often as it is in the log.',
    file: `${STREAMS}/pages.ts`,
    find: 'skipped.has(index) ||',
    replace: '',
  },
  {
    name: 'failed-entries-not-in-snapshot',
    defect: 'A snapshot forgets which entries of the log failed.',
    file: 'node/machines/common/failedEntries.ts',
    find: 'bounds: [...this.#bounds]',
    replace: 'bounds: []',
  },
  {
    name: 'replay-unmarked',
    defect: 'A start shows old commits as new ones.',
    file: 'node/hotStreams.ts',
    find: 'index <= lastReplayed',
    replace: 'false',
  },
  {
    name: 'gap-without-reset',
    defect: 'A projection continues after commands that the log has dropped.',
    file: `${STREAMS}/follow.ts`,
    find: '> this.#position) return yield* this.#reset()',
    replace: '> this.#position) return void this.#position++',
  },
  {
    name: 'upgrade-without-reset',
    defect: 'A projection misses the change that an upgrade makes.',
    file: `${STREAMS}/follow.ts`,
    find: 'if (page.needsReset)',
    replace: 'if (false)',
  },
  {
    name: 'reset-at-reported-index',
    defect: 'A reset names the entry that the node has reported, though the machine is further.',
    file: `${STREAMS}/readView.ts`,
    find: 'yield* pace.untilApplied(view.index)',
    replace: 'Object.assign(view, { index: source.dispatcher.state.appliedIndex })',
  },
  {
    name: 'view-of-the-replay',
    defect: 'A live view shows old states while the server catches up.',
    file: `${STREAMS}/source.ts`,
    find: 'isCaughtUp(state) &&',
    replace: "isCaughtUp({ ...state, catchUp: 'done' }) &&",
  },
  {
    name: 'live-query-misses-a-change',
    defect: 'A live query ignores entries that are applied while it runs.',
    file: `${STREAMS}/views/queue.ts`,
    find: 'reader.index = index',
    replace: 'reader.index = index = this.#view!.index',
    setting: {
      nodes: 1,
      seconds: 0.2,
      preset: { features: ['subscribers'], faults: calm, pause: 8, rules: { isDurable: true } },
    },
  },
  {
    name: 'position-before-handling',
    defect: 'A consumer stores its position before it has handled the commit.',
    file: `${STREAMS}/consumerWork.ts`,
    find: 'yield* settled(',
    replace: 'this.position.moveTo(commit.index); yield* settled(',
  },
  {
    name: 'failed-handler-skipped',
    defect: 'A consumer goes on after its handler has failed.',
    file: `${STREAMS}/consumerWork.ts`,
    find: 'logFailure(consumer, commit.index, cause)',
    replace: 'return true',
  },
  {
    name: 'position-passes-commands',
    defect: 'An entry without a command moves a consumer that is not done.',
    file: 'node/machines/common/consumerPositions.ts',
    find: 'index >= this.#lastCommand &&',
    replace: '',
  },
  {
    name: 'position-not-in-snapshot',
    defect: 'A snapshot forgets the consumers.',
    file: 'node/machines/common/ways.ts',
    find: '{ consumers: consumers.piece()! }',
    replace: '{}',
  },
  {
    name: 'position-not-in-database',
    defect: 'A durable machine forgets the positions after its checkpoint.',
    file: 'node/machines/common/ways.ts',
    find: 'return new ConsumerPositions(consumers)',
    replace: 'return new ConsumerPositions()',
  },
  {
    name: 'snapshot-before-consumer',
    defect: 'A snapshot does not wait for a consumer, so a server that gets it lacks commits.',
    file: `${STREAMS}/snapshotsAfterConsumers.ts`,
    find: '!isUrgent(state)',
    replace: 'false',
  },
  {
    name: 'requested-snapshot-drops-commits',
    defect: 'A snapshot that cannot wait drops the commits of a consumer.',
    file: `${STREAMS}/snapshotsAfterConsumers.ts`,
    find: 'keepAfter: slowest - 1',
    replace: 'keepAfter: chunk.index',
  },
]

/** Defects of projections, live views and consumers. */
export const streams: readonly Mutant[] = defects.map((defect) => ({
  ...defect,
  known: [],
  setting: { subscribers: true, nodes: 3, seconds: 1, ...defect.setting },
}))
