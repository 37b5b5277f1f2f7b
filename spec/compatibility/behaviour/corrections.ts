import type { Release } from '../../../tools/rig/released.ts'
import type { Change } from './compare.ts'
import { outlasting, verdictBecomes } from './excuses.ts'
import * as is from './services/excuses.ts'

/** The wrong results of a release that this tree corrects. Each has a line in the changelog. */
export const CORRECTIONS: Partial<Record<Release, readonly Change[]>> = {
  '0.8': [
    {
      name: 'a command fails without effect if its user may have changed',
      concerns: ({ steps }) => steps.some((step) => step.do === 'login'),
      excuse: is.withoutNotes(
        (old, next, program) =>
          old.event === 'runs as' && is.hasNoEffect(next) && is.mayChangeUser(old.step!, program),
      ),
    },
    {
      name: 'a command that waits offline outlasts `reconnect()` if a JWT proves its user',
      concerns: ({ proof, steps }) =>
        proof?.endsWith('JWT') === true && steps.some((step) => step.do === 'reconnect'),
      excuse: is.withoutNotes(
        (old, next, program) =>
          is.hasNoEffect(old) && next.event === 'runs as' && !is.mayChangeUser(old.step!, program),
      ),
    },
    {
      name: 'a refusal is quick, also with freshly signed tokens',
      concerns: ({ proof, steps }) => proof === 'fresh JWT' && steps.some(is.isForbidden),
      excuse: is.noLonger(({ step, event }) => event === 'is slow' && step?.do !== 'addJobs'),
    },
    {
      name: '`reconnect()` ends no worker, so its jobs do not run again',
      concerns: ({ steps }) => steps.some((step) => step.do === 'reconnect'),
      excuse: is.workerGoesOn,
    },
    {
      name: 'a blocked producer keeps no job from idle workers out of turn',
      concerns: ({ steps }) => steps.some((step) => step.do === 'blocked'),
      excuse: is.noLonger(({ step, event }) => event === 'is slow' && step?.do === 'addJobs'),
    },
    {
      name: 'a worker that is subscribed to late causes no warning',
      concerns: ({ steps }) => steps.some((step) => step.do === 'work' && step.after !== undefined),
      excuse: is.noLonger(({ item }) => item === 'never-subscribed'),
    },
    {
      name: 'jobs do not stall in a marble test whose worker is on the server that enqueues',
      concerns: is.enqueuesBesideWorker,
      excuse: is.jobsGoOn,
    },
    {
      name: '`whileLeader` outlasts a transfer if its work calls `node.propose`',
      concerns: ({ steps }) =>
        steps.some((step) => step.do === 'lead' && step.via === 'node.propose'),
      excuse: is.leadingGoesOn,
    },
    {
      name: '`proposeWhenDue` keeps the time of a shared source for the next leader',
      concerns: ({ steps }) =>
        steps.some((step) => step.do === 'expire' && step.source === 'shared select'),
      excuse: (old, next) => [
        old,
        old.some(is.isSweep) ? next : next.filter((it) => !is.isSweep(it)),
      ],
    },
    {
      name: 'a `hot()` without a subscriber fails no test',
      concerns: ({ claim, steps }) =>
        claim?.flaw === 'unused crash$' ||
        steps.some((step) => step.do === 'lead' && step.via === 'click a'),
      excuse: verdictBecomes('passes'),
    },
    {
      name: 'without `behavesLike`, a cluster stops at its end, also if a diagram outlasts that',
      concerns: ({ claim }) => claim?.flaw === 'early end',
      excuse: outlasting,
    },
  ],
}
