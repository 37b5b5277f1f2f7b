import { expect, it } from 'vitest'
import type { Reason } from '../../../tools/disks/reasons.ts'
import { verdictOf, type Result, type Verdict } from '../../../tools/disks/report.ts'

const reasons: Reason[] = [{ cells: /^known$/, violations: ['crash'], reason: 'a test' }]

it.each<[string, Partial<Result>, Verdict]>([
  ['other', {}, 'holds'],
  ['other', { missed: 'no call' }, 'missed'],
  ['other', { missed: 'no call', violations: { crash: '' } }, 'fails'],
  ['known', { violations: { crash: '' } }, 'has a reason'],
  ['known', { violations: { crash: '', lost: '' } }, 'fails'],
  ['known', {}, 'holds despite a reason'],
])('the cell "%s" with %j: %s', (name, result, verdict) => {
  expect(verdictOf({ name, ms: 0, violations: {}, notes: [], ...result }, reasons)).toBe(verdict)
})
