// The faults that are none, each with its reason. The whole sweep fails if a row matches no cell.
import type { Finding } from './report.ts'

interface Exemption {
  readonly member: RegExp
  /** Default: each state. */
  readonly state?: RegExp
  readonly habit: RegExp
  readonly fault: RegExp
  readonly reason: string
}

export const EXEMPTIONS: readonly Exemption[] = [
  {
    member: /^node\.submit$/,
    habit: /^await in an endless loop$/,
    fault: /^starves/,
    reason:
      'submit calls its observer as early as it can, because backpressure needs a refusal at once',
  },
  {
    member: /^leader\.run$/,
    habit: /works on$/,
    fault: /^the stop aborts the handler$/,
    reason:
      'a service has no end of its own, so a stop aborts it at once, and waits only for its promise',
  },
  {
    member: /^operators\.whileLeader$/,
    habit: /^a stop while a handler runs$/,
    fault: /^the stop ends before the handler$/,
    reason:
      'its work gets no signal, so a service that is a promise could never end, and would hold every stop to its timeout',
  },
  {
    member: /^rows\.(row|page)$/,
    habit: /^surplus argument$/,
    fault: /^says nothing$/,
    reason: 'rowsOf takes any Observable of tables, so it knows no node that could warn',
  },
  {
    member: /^queue\.result$/,
    state: /^client stopped$/,
    habit: /^plain$/,
    fault: /./,
    reason: 'its released error on a closed client is Stopped, and programs may test that code',
  },
  {
    member: /^node\.onStop$/,
    state: /^thread: \w+ (stopped|failed|fails later)$/,
    habit: /^handler throws$/,
    fault: /^warns without a reason$/,
    reason: 'the logger has ended with its thread, so the console gets the error of the task',
  },
  {
    member: /^operators\.ofType$/,
    habit: /^surplus argument$/,
    fault: /^says nothing$/,
    reason: 'ofType takes any number of types',
  },
]

export const exemptionFor = ({ member, state, habit, fault }: Finding): Exemption | undefined =>
  EXEMPTIONS.find(
    (it) =>
      it.member.test(member) &&
      (it.state?.test(state) ?? true) &&
      it.habit.test(habit) &&
      it.fault.test(fault),
  )
