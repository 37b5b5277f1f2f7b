import type { Release } from '../../../tools/rig/released.ts'

export interface Accepted {
  readonly reason: string
  readonly file: string
  /** The full titles, or the rows of a large table. An empty title stands for a file that does not load. */
  readonly tests: readonly string[] | { readonly matching: RegExp; readonly count: number }
}

/** The tests of a release that fail with this tree on purpose. */
export const ACCEPTED: Partial<Record<Release, readonly Accepted[]>> = {
  '0.8': [
    {
      reason: '`proposeWhenDue` pauses longer only after a command without progress',
      file: 'spec/operators/proposeWhenDue.spec.ts',
      tests: [
        'proposeWhenDue slows down while the time stays the same, and a new time ends that pause',
      ],
    },
    {
      reason: 'a service may get its subscriber later, so `never-subscribed` was a guess',
      file: 'spec/operators/targets.slow.spec.ts',
      tests: [
        'on a replica each service without a subscriber gets one warning, also behind a pipe',
        'on a replica a service with a subscriber gets no warning',
        'on the handle of a thread each service without a subscriber gets one warning, also behind a pipe',
        'on the handle of a thread a service with a subscriber gets no warning',
      ],
    },
    {
      reason: 'without `userOf`, an opaque token does not prove that the user is the same',
      file: 'spec/adapters/client/web/login.spec.ts',
      tests: [
        'behind a balancer calls with an expired token are applied once and in order, with and without a session',
      ],
    },
    {
      reason: 'a refusal delays no other call, so the second one is refused too before `close()`',
      file: 'spec/adapters/client/web/login.spec.ts',
      tests: ['a refusal stands at close() while the function is asked'],
    },
    {
      reason:
        "a producer's worker gets a job only in its turn, and that of `enqueue` in a second commit",
      file: 'spec/extensions/coordination/handOver.spec.ts',
      tests: [
        'a command of a reducer hands its job over in its commit: concurrency 1',
        'a command of a reducer hands its job over in its commit: concurrency 10',
        'a command of SQLite hands its job over in its commit: concurrency 10',
        'the handle of a thread hands a job over too: servers a',
        'the handle of a thread hands a job over too: servers abc',
        'each of three replicas hands a job to its own worker, whose turn it may not be',
        'a worker that runs a job leaves the next one to those that have waited longer',
        'no worker asks behind a kind of command that never or seldom adds a job',
      ],
    },
    {
      reason:
        'the test gives each server its wall clock by watching who asks for virtual time, which a node does only once',
      file: 'spec/extensions/coordination/storedSchedules.spec.ts',
      tests: [
        "a stored schedule on servers with their own wall clocks follows the majority if the leader's clock is 86400000 ms off",
        "a stored schedule on servers with their own wall clocks follows the majority if the leader's clock is -86400000 ms off",
      ],
    },
    {
      reason: 'a handle drops no function in silence',
      file: 'spec/extensions/thread/results.spec.ts',
      tests: ['the caller and the streams of a handle both get a function beside other values'],
    },
    {
      reason:
        'the file of the alerts has one more, whose metrics only a server with an archive has',
      file: 'spec/extensions/admin/handler.spec.ts',
      tests: ['admin() has the metrics of all alerts'],
    },
    {
      reason: 'both inputs take the ids of servers, so a swap was a guess',
      file: 'spec/extensions/testing/marbles/slips.spec.ts',
      tests: [
        'cluster a test fails if crash$ and restart$ are swapped',
        'productionCluster a test fails if crash$ and restart$ are swapped',
      ],
    },
    {
      reason: 'a `hot()` without a subscriber may be no fault',
      file: 'spec/extensions/testing/marbles/verdicts.spec.ts',
      tests: { matching: /is given to no cluster$|is forgotten$/, count: 42 },
    },
    {
      reason: 'without `behavesLike`, a cluster stops at its end, as in 0.7',
      file: 'spec/extensions/testing/marbles/verdicts.spec.ts',
      tests: { matching: /if its end hides|a false diagram fails beside a short one/, count: 84 },
    },
  ],
}
