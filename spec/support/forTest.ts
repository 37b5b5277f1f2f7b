import { onTestFinished } from 'vitest'
import type { Child } from '../../tools/rig/child.ts'

/** Kills the child when the current test has finished, and waits for its exit. */
export function forTest(child: Child): Child {
  onTestFinished(async () => void (await child.end()))
  return child
}
