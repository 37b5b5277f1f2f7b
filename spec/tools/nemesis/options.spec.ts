import { describe, expect, test } from 'vitest'
import { kinds } from '../../../tools/nemesis/kinds.ts'
import { parse } from '../../../tools/nemesis/options.ts'

describe('the command line of the nemesis', () => {
  test('every option has a default', () => {
    expect(parse([])).toEqual({
      minutes: 5,
      sizes: [3, 5],
      seed: 1,
      only: kinds,
      sqlite: false,
      threads: false,
      loopback: false,
      json: false,
    })
  })

  test('the options are parsed', () => {
    const args = ['--minutes', '0.5', '--nodes', '5', '--seed', '7', '--only', 'kill,cut', '--json']
    expect(parse(args)).toEqual({
      minutes: 0.5,
      sizes: [5],
      seed: 7,
      only: ['kill', 'cut'],
      sqlite: false,
      threads: false,
      loopback: false,
      json: true,
    })
  })

  test('--help prints the usage', () => expect(parse(['--help'])).toBeUndefined())

  test.each([
    [['--minutes', '0'], '--minutes is "0"'],
    [['--minutes', 'x'], '--minutes is "x"'],
    [['--nodes', '4'], '--nodes is "4"'],
    [['--seed', '-1'], '--seed'],
    [['--seed', '1.5'], '--seed is "1.5"'],
    [['--only', 'kill,flood'], '--only names "flood"'],
    [['--jobs', '--count', 'many'], '--count is "many"'],
    [['--count', '500'], 'come with --jobs'],
    [['--unknown'], '--unknown'],
  ])('the options %j are refused', (args, reason) => expect(() => parse(args)).toThrow(reason))
})
