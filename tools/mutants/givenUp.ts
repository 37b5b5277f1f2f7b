import type { Mutant } from './mutant.ts'

const web = (name: string) => ({ spec: `spec/adapters/client/web/${name}.spec.ts` })

const connect = (name: string): string => `adapters/client/connect/${name}.ts`

/** Defects by which a client's command is applied twice, or after a later one. */
export const givenUp: readonly Mutant[] = [
  {
    name: 'given-up-no-floor',
    known: [],
    defect: 'The late bytes of a dead connection are applied after later commands.',
    file: connect('session'),
    find: 'if (isGivenUp && this.isOrdered)',
    replace: 'if (isGivenUp && !this.isOrdered)',
    setting: web('givenUp'),
  },
  {
    name: 'given-up-nobody-waits-for-floor',
    known: [],
    defect: 'A retry that needs a new number is applied after later commands.',
    file: connect('requestRouter'),
    find: 'this.#awaited.push(request)',
    replace: 'this.#awaited.pop()',
    setting: web('givenUp'),
  },
  {
    name: 'given-up-refusal-counts-as-floor',
    known: [],
    defect: 'A refused command counts as if it had set its floor.',
    file: connect('requests'),
    find: ' && isFromLog(end))',
    replace: ')',
    setting: web('givenUp'),
  },
  {
    name: 'given-up-refusal-forgotten',
    known: [],
    defect: 'A new command passes one that was refused behind a command that nobody waits for.',
    file: connect('requestRouter'),
    find: 'Math.min(backoff.firstCommand ?? Infinity, request.ordinal)',
    replace:
      'Math.min(backoff.firstCommand ?? Infinity, request.hasObservers ? request.ordinal : Infinity)',
    setting: web('givenUp'),
  },
  {
    name: 'given-up-floor-drops-results',
    known: [],
    defect: 'A retry after a later command gets no result.',
    file: connect('session'),
    find: 'FLOOR + lowest',
    replace: 'sequence',
    setting: web('givenUp'),
  },
  {
    name: 'given-up-snapshot-forgets-floor',
    known: [],
    defect: 'A server that has restored a snapshot applies a request below the floor.',
    file: 'node/machines/common/keptResults.ts',
    find: 'Math.max(this.lowest, this.#floor)',
    replace: 'this.lowest',
    setting: { spec: 'spec/node/machines/common/keptResults.spec.ts' },
  },
  {
    name: 'given-up-follower-hides-doubt',
    known: [],
    defect: 'A client repeats a command in a new session, although a follower has tried it before.',
    file: 'adapters/client/serve/reply.ts',
    find: 'attempt?.unknownOutcome ?? error',
    replace: 'error',
    setting: web('doubt'),
  },
]
