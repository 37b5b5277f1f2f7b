// An operator who does exactly what an error says, while the callers go on.
import type { RaftError } from 'rxraft'
import { expect } from 'vitest'
import { expectReady, type Deployment } from './deployment.ts'

type Step = (deployment: Deployment, id: string, named: string) => Promise<void>

const undo: Step = async (it, id) => {
  const code = it.servers.at(id).code === it.after ? it.before : it.after
  expectReady(await it.restart(id, code))
}

const STEPS: readonly (readonly [RegExp, Step])[] = [
  [/Start it again with the code that ran this command/, undo],
  [/Start the code that took the snapshot again/, undo],
  [/Put (its handler|the earlier value|`snapshot` and `restore`) back/, undo],
  [/undo the edit/, undo],
  [/start it with code that has version/, undo],
  [
    /Start it again with the code that runs on ([\w ]+)/,
    async (it, id, peer) => expectReady(await it.restart(id, it.servers.at(peer).code)),
  ],
  [
    /stop all, and then start them with the earlier code/,
    async (it) => (await it.restartAll(it.before)).forEach(expectReady),
  ],
]

/** An error names one next step. */
export function stepIn({ message }: Error): readonly [RegExp, Step] {
  const found = STEPS.filter(([words]) => words.test(message))
  expect(found, message).toHaveLength(1)
  expect(message).not.toMatch(/repair|delete|accept the loss/)
  return found[0]!
}

export function followAdvice(deployment: Deployment, id: string): Promise<void> {
  const error = deployment.servers.at(id).error as RaftError
  const [words, step] = stepIn(error)
  return step(deployment, id, words.exec(error.message)![1]!)
}
