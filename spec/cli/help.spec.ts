import { expect, it } from 'vitest'
import { processIo } from '../../cli/io.ts'
import { createProgram } from '../../cli/program.ts'

const program = createProgram(processIo, () => undefined, 'rxraft')

const commandAt = (path: string) =>
  path
    .split(' ')
    .reduce((parent, name) => parent.commands.find((it) => it.name() === name)!, program)

it('each command has a group in the help', () => {
  const ungrouped = program.commands.filter((command) => command.helpGroup() === '')
  expect(
    ungrouped.map((command) => command.name()),
    'see commandGroups.ts',
  ).toEqual([])
  expect(program.helpInformation()).not.toMatch(/^Commands:/m)
})

it.each([
  ['verify', 'compare'],
  ['compare', 'verify'],
  ['promote', 'members promote'],
  ['members promote', 'rxraft promote'],
])('the description of `%s` tells it from `%s`', (path, other) => {
  expect(commandAt(path).description()).toContain(`'${other}'`)
})
