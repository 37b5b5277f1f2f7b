import { expect, it } from 'vitest'
import { DAY, Story } from './story.ts'

const corrections = [{ name: 'x', level: 6, text: 'nothing is lost' }]
const seal = { level: 6, isAutomatic: false, corrections, keepsOut: '0.6', waitsFor: ['c'] }

it('the view has the level and the seal of any server that knows them', () => {
  const story = new Story().led('b', 12, DAY, { isCaughtUp: true })
  const after = (id: string, facts: object) => story.report(id, { facts }).view().level
  expect(story.view().level).toBeUndefined()
  expect(after('a', { isCaughtUp: false, level: 2 })).toBeUndefined()
  expect(after('b', { level: 5, seal: null })).toEqual({ level: 5 })
  expect(story.view().totals).toContain('level 5')
  const { text } = after('a', { isCaughtUp: true, level: 5, seal })!.seal!
  expect(text.map((it) => (typeof it === 'string' ? it : it.strong)).join('')).toBe(
    'A seal at level 6 would bring corrections: nothing is lost. It ends the way back to rxraft 0.6. ' +
      'It must wait for c, which runs an older release, or not at all.',
  )
  const automatic = after('a', { level: 5, seal: { ...seal, isAutomatic: true } })!.seal!
  expect(JSON.stringify(automatic.text)).toMatch(/moves to level 6 by itself.*must wait for c/)
  // A follower that has not applied the seal yet must not ask for it again.
  expect(after('b', { level: 6 })).toEqual({ level: 6 })
})
