import { expect, it } from 'vitest'
import { catalogOf, lineageOf } from '../../../extensions/archive/catalog.ts'
import { keyOf } from '../../../extensions/archive/keys.ts'
import { expired } from '../../../extensions/archive/leader/retention.ts'

/** `7` is a whole backup of that time and index, `7u` an unfinished one, `7b` a broken one, and `7@90` has another time. */
function keysOf(text: string, lineage = 'ab'): string[] {
  const [, index, state, time = index] = /^(\d+)([ub])?(?:@(\d+))?$/.exec(text)!
  const name = { lineage, index: Number(index), time: Number(time), random: '0123abcd' }
  return [
    ...(state === 'b' ? [] : [keyOf(name, 1, false)]),
    ...(state === 'u' ? [] : [keyOf(name, 2, true)]),
  ]
}

const listing = (backups: string) => catalogOf(backups.split(' ').flatMap((it) => keysOf(it)))

it.each([
  ['all are young', '11 12 13', ''],
  ['the oldest kept time needs the backup before it', '3 5 9 12', '3 5'],
  ['all are old', '3 5 9', '3 5'],
  ['the only whole one is old, and later ones are not whole', '3 11b 12u', ''],
  ['a broken one cannot serve the oldest kept time', '3 9b 12', '9'],
  ['a whole one has replaced an unfinished one', '11u 12', '11'],
  ['an upload may be under way', '11 12u', ''],
  ['a slow upload has a newer state than a whole one that began later', '11@20 12u@15', ''],
  ['an unfinished one is old', '3 5u', '5'],
  ['a broken one is all that shows a loss', '3 5b', ''],
  ['the newest state has a time in the past', '11 12 13@1', ''],
  ['an old state has a time in the future', '3@90 5 9', '5'],
])('retention from time 10 on, if %s', (_, backups, gone) => {
  expect(
    expired(listing(backups), 10)
      .map(({ index }) => index)
      .join(' '),
  ).toBe(gone)
})

it('a listing has no file that an archive has not written', () => {
  const [key] = keysOf('5') as [string]
  const others = [
    `${key}.bak`,
    `old/${key}`,
    key.replace('v1-', 'v2-'),
    key.replace('/ab/', '/ab/x/'),
  ]
  expect(catalogOf([...others, 'rxraft-archive/backups/ab/notes.txt'])).toEqual([])
})

it('the draft of a last part does not finish a backup', () => {
  const [first, last] = keysOf('5') as [string, string]
  expect(catalogOf([`${last}.new`, first])).toMatchObject([{ state: 'unfinished' }])
})

it('a cluster continues the last lineage of its own identity', () => {
  const keys = ['ab-10', 'ab', 'ab-9', 'abc-11'].flatMap((it) => keysOf('5', it))
  const all = catalogOf(keys).map(({ lineage }) => lineage)
  expect(['ab', 'abc', 'cd'].map((it) => lineageOf(it, all))).toEqual(['ab-10', 'abc-11', 'cd'])
})
