import type { DurableMachine, DurableWrite } from '../../../../lib/types/durableMachine.ts'

type Hooks = Pick<DurableMachine<never, unknown, never, unknown>, 'commit' | 'fingerprint'>

/** Holds back the commit of each fingerprint until the next one, so that a restart loses it as a crash can. */
export function losesLastFingerprint(machine: Hooks): Hooks {
  let isNext = false
  let held: readonly DurableWrite[] = []
  return {
    fingerprint: () => ((isNext = true), machine.fingerprint!()),
    commit(rows) {
      const [all, isHeld] = [[...held, ...rows], isNext]
      held = isHeld ? all : []
      isNext = false
      return isHeld ? undefined : machine.commit(all)
    },
  }
}
