import { expect, it } from 'vitest'
import { JobHistory, type JobEvent } from '../../../../tools/nemesis/jobs/history.ts'
import { Overlaps, type UseEvent } from '../../../../tools/nemesis/jobs/overlaps.ts'

const job = (number: number, id: number, fence: number): JobEvent[] => [
  ['added', number, id],
  ['ran', number, fence],
  ['read', number, fence],
]

function violationsWith(events: readonly JobEvent[]): string[] {
  const history = new JobHistory()
  for (const event of [...job(0, 1, 10), ...events]) history.record(event)
  return history.violations()
}

it('a job may run twice, and jobs of different keys in any order', () => {
  expect(violationsWith([['ran', 0, 9], ['committed', 0, 10], ...job(2, 2, 5)])).toEqual([])
})

it.each<[string, JobEvent[]]>([
  ['has no result', [['added', 1, 2]]],
  ['has the id 1', job(1, 1, 11)],
  ['has the fence 10', [['ran', 0, 10]]],
  [
    'has two results',
    [
      ['ran', 0, 11],
      ['committed', 0, 11],
    ],
  ],
  ['has a result that no attempt made', job(1, 2, 11).filter(([type]) => type !== 'ran')],
  ['overtook an earlier job', job(1000, 2, 9)],
  ['ran again', [['ran', 0, 11]]],
])('the check of jobs finds one that %s', (text, events) => {
  expect(violationsWith(events)).toEqual([expect.stringContaining(text)])
})

it.each<[UseEvent, number]>([
  [['died', 1], 0],
  [['failed', 1, 'job 0'], 0],
  [['died', 3], 1],
  [['succeeded', 1, 'job 0'], 1],
])('a second start of a job after %j makes %i violations', (between, count) => {
  const overlaps = new Overlaps()
  overlaps.record(['began', 1, 'job 0'])
  overlaps.record(between)
  overlaps.record(['began', 2, 'job 0'])
  expect(overlaps.violations).toHaveLength(count)
})
