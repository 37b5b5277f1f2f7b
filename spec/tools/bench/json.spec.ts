import { expect, it, describe } from 'vitest'
import { json } from '../../../tools/bench/report/json.ts'
import { summarize } from '../../../tools/bench/report/report.ts'
import { parse } from '../../../tools/bench/options.ts'

it('--json writes the machine, the command and every figure, with its fields in a fixed order', () => {
  const result = summarize({
    suite: 's',
    case: 'c',
    metric: 'm',
    unit: 'u',
    values: [2, 4, 6],
    baseline: { name: 'y', values: [1, 1, 2] },
    aim: { atLeast: 3 },
  })
  const written = json('two cores', 'npm run bench -- s', [result])
  expect(JSON.parse(written)).toEqual({
    machine: 'two cores',
    command: 'npm run bench -- s',
    results: [
      {
        suite: 's',
        case: 'c',
        metric: 'm',
        unit: 'u',
        median: 4,
        min: 2,
        max: 6,
        runs: 3,
        values: [2, 4, 6],
        ratioTo: 'y',
        ratio: 3,
        target: 3,
        met: true,
      },
    ],
  })
  const names = 'suite case metric unit median min max runs values ratioTo ratio target met'
  expect(Object.keys((JSON.parse(written) as { results: object[] }).results[0]!).join(' ')).toBe(
    names,
  )
})

describe('the command in a record', () => {
  it('is the command line without paths of this machine', () => {
    const typed = [
      'http',
      '--runs',
      '3',
      '--json',
      '/a/b.json',
      '--dir=/c',
      '--quick',
      '--profile',
      'p',
    ]
    expect(parse(typed)?.command).toBe('npm run bench -- http --runs 3 --quick')
  })
})
