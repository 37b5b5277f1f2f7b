import { combine, ConfigError, defineMachine, UpgradeBlocked } from 'rxraft'
import { describe, expect, it } from 'vitest'
import { Servers, sum } from '../../docs/remedies/servers.ts'

const add = (total: number) => [total + 1, total] as const
const next = { ...sum, version: 1, upgrade: (total: number) => total }

const DEPLOYS: Record<string, readonly [before: object, after: object]> = {
  'a new version': [sum, next],
  'a new command': [
    defineMachine({ initial: 0, commands: { add } }),
    defineMachine({ initial: 0, commands: { add, more: { since: 1, apply: add } } }),
  ],
  'a new version of a part': [combine({ sum, other: sum }), combine({ sum: next, other: sum })],
}

/** `a` leads, `b` and `c` follow, and `d` is a learner. */
async function cluster(machine: object, options: object = {}): Promise<Servers> {
  const s = new Servers('abc', () => ({ machine, ...options }))
  s.start('abcd')
  await s.change({ learners: ['d'] })
  await s.until(() => [...'abcd'].every((id) => s.status(id).isReady))
  return s
}

async function deploy(s: Servers, ids: string, machine: object): Promise<void> {
  for (const id of ids) {
    s.start(id, { machine })
    await s.until(() => s.status(id).isReady)
  }
}

const failureAt = (s: Servers, id: string, version?: number, force = false) =>
  s.done(s.node(id).upgrade(version, { timeout: 200, force })).catch((error: unknown) => error)

describe.each(Object.entries(DEPLOYS))('in the deploy of %s', (_, [before, after]) => {
  it.each(['a', 'b', 'c', 'd'])('each server names the old voters, if %s is new', async (first) => {
    const s = await cluster(before)
    await deploy(s, first, after)
    if (first === 'a') await s.done(s.node(await s.leader()).transfer('a'))
    const oldVoters = [...'abc'].filter((id) => id !== first)
    for (const id of 'abcd') {
      for (const version of [1, undefined]) {
        const error = await failureAt(s, id, version)
        expect(error, `${version} at ${id}`).toBeInstanceOf(UpgradeBlocked)
        expect(error).toMatchObject({
          version: 1,
          lacking: expect.arrayContaining(oldVoters) as [],
        })
        expect(String(error)).not.toContain('does not answer')
      }
      expect(String(await failureAt(s, id, 2))).toMatch(/ConfigError.*No member has .* above 1/)
    }
    await deploy(s, 'abcd'.replace(first, ''), after)
    expect(await s.done(s.node('b').upgrade(1))).toBe(1)
  })
})

it('a member that is down may be getting the version, so the upgrade is blocked', async () => {
  const s = await cluster(sum)
  s.crash('c')
  expect(String(await failureAt(s, 'b', 1))).toMatch(/UpgradeBlocked.*b has version 0; c does not/)
})

it('a learner with the old code names itself, also with force', async () => {
  const s = await cluster(sum)
  await deploy(s, 'abc', next)
  expect(await failureAt(s, 'd', 1, true)).toMatchObject({ lacking: ['d'] })
})

it('a version that was rolled back is unknown again', async () => {
  const s = await cluster(sum)
  await deploy(s, 'c', next)
  await deploy(s, 'c', sum)
  expect(await failureAt(s, 'b', 1)).toBeInstanceOf(ConfigError)
})
