import { expect, it } from 'vitest'
import { DAY, Story } from './story.ts'

it('the view offers the highest version that no member is known to lack', () => {
  const story = new Story().led('b', 12, DAY, { isCaughtUp: true })
  const after = (id: string, facts: object) => story.report(id, { facts }).view().upgrade
  expect(story.view().upgrade).toBeUndefined()
  // Servers of an earlier release report no version, but name it to their leader.
  expect(after('b', { machineVersion: 1, versions: { a: 1, b: 3, c: 3 } })).toBeUndefined()
  expect(after('a', { versions: { a: 2 } })).toEqual({ from: 1, to: 2 })
  expect(after('b', { isCaughtUp: false })).toBeUndefined()
  expect(after('b', { isCaughtUp: true, machineVersion: 2 })).toBeUndefined()
})
