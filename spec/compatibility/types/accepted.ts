import type { Release } from '../../../tools/rig/released.ts'

/** The misfits that this tree has with a release on purpose, by their reason. */
type Accepted = Readonly<Record<string, readonly string[]>>

const program = (name: string): string => `the program "${name}" does not compile`

/** Where a program of 0.7 and one of 0.8 contradict each other, the types of 0.8 hold. */
const SINCE_08: Accepted = {
  '`connect()` promises `reconnect`, which a fake of `ClientOf` may lack': [
    'rxraft/client ClientFor breaks makers',
    program('a ClientOf stands for the result of connect'),
  ],
  'a live query takes options in place of `isEqual`, so a fake may get them': [
    'rxraft/client LiveClient.liveQuery breaks makers',
    'rxraft/client TypedClient.liveQuery breaks makers',
    program('a fake live client infers its isEqual'),
  ],
  'a queue takes an id as a string, so a fake may get one': [
    ...['get', 'remove', 'result', 'retry', 'watch'].map(
      (call) => `rxraft/coordination Queue.${call} breaks makers`,
    ),
    program('a fake queue infers its id'),
  ],
  'a piped result has the type of its own command or query': [
    program('a piped result is compared with that of another command'),
    program('a piped result is compared with that of another query'),
  ],
  'a `NodeTools` has four more members, which programs of 0.8 may call': [
    ...['askMembers', 'memory', 'proposing$', 'reportUse'].map(
      (member) => `rxraft NodeTools.${member} is new, which breaks makers`,
    ),
  ],
  'a factory may return the options of a thread': [
    'rxraft/nest RaftOptionsFactory.createRaftOptions breaks users',
    ...['useClass', 'useExisting', 'useFactory'].map(
      (option) => `rxraft/nest RaftModuleAsyncOptions.${option} breaks users`,
    ),
  ],
  'a refusal for lack of memory is not retryable': ['rxraft NoSpace.retryable breaks users'],
  'the reducer has events about memory': ['rxraft Event breaks users'],
  'only the reducer makes a state, whose log keeps its older batches in blocks': [
    'rxraft State.log breaks makers',
    'rxraft State.log breaks users',
    'rxraft State.rooms is new, which breaks makers',
  ],
  'these tables only name the commands and queries of `coordination`': [
    'internal Commands.setBoundedSchedule is new, which breaks makers',
    'internal Queries.hasCronJobs is new, which breaks makers',
  ],
}

/** The compiler compares generic functions only by the identity of these types, so `programs.ts` checks them instead. */
const NAMES_FOR_ERRORS: Accepted = {
  "a handler's context and tuple have names that only the compiler's errors show": [
    'rxraft defineMachine breaks users',
    'rxraft defineUpgrade breaks users',
  ],
}

const SINCE_09: Accepted = {
  ...NAMES_FOR_ERRORS,
  '`behavesLike` gains a value with each release that adds a behaviour': [
    'rxraft RaftOptions.behavesLike breaks users',
  ],
}

export const ACCEPTED = {
  '0.7': { ...SINCE_08, ...NAMES_FOR_ERRORS },
  '0.8': SINCE_09,
} satisfies Partial<Record<Release, Accepted>>
