import type { Command, Option } from 'commander'
import { processIo } from '../../../cli/io.ts'
import { createProgram } from '../../../cli/program.ts'
import { REQUIRED } from '../../../kv/cli/serve/configuration.ts'
import { code, fill, table, type Row } from './markdown.ts'

const HEAD = ['option', 'default', 'meaning']

/**
 * Fills `<!-- generated: commands -->`, `<!-- generated: options of clients -->`, and
 * `<!-- generated: serve, GROUP -->` for each group in the help of `serve`.
 */
export function withFlagTables(page: string): string {
  const commands = leavesOf(createProgram(processIo, () => undefined, 'rxraft'))
  const serve = commands.find((it) => it.name() === 'serve')!
  const clients = commands.filter(isClient)
  const shared = visible(clients[0]!).filter((option) =>
    clients.every((it) => it.options.some(({ long }) => long === option.long)),
  )
  const isOwn = (command: Command, { long }: Option): boolean =>
    command !== serve &&
    long !== '--json' &&
    !(isClient(command) && shared.some((it) => it.long === long))
  const partOf = (option: Option): string =>
    `serve, ${String(option.helpGroupHeading).replace(/:$/, '')}`
  const lost = visible(serve).find((option) => !page.includes(`generated: ${partOf(option)} -->`))
  if (lost !== undefined) throw new Error(`${lost.flags} needs a help group that the page has`)

  return fill(page, (what) => {
    if (what === 'options of clients')
      return table(
        HEAD,
        shared.map((it) => rowOf(it)),
      )
    if (what !== 'commands') {
      const options = visible(serve).filter((it) => partOf(it) === what)
      return table(
        HEAD,
        options.map((it) => rowOf(it, REQUIRED.includes(it.name()))),
      )
    }
    const rows = commands.flatMap((command) => [
      [code(usageOf(command)), '', '', prose(command.description())],
      ...command.registeredArguments
        .filter(({ description }) => description !== '')
        .map((it) => [
          '',
          code(it.name().toUpperCase()),
          it.required ? 'required' : literal(it.defaultValue),
          prose(it.description),
        ]),
      ...visible(command)
        .filter((it) => isOwn(command, it))
        .map((it) => ['', ...rowOf(it)]),
    ])
    return table(['command', ...HEAD], rows)
  })
}

const leavesOf = (command: Command): Command[] =>
  command.commands.length === 0 ? [command] : command.commands.flatMap(leavesOf)

const visible = (command: Command): Option[] => command.options.filter((it) => !it.hidden)

const isClient = (command: Command): boolean =>
  command.options.some(({ long }) => long === '--servers')

const pathOf = (command: Command): string[] =>
  command.parent === null ? [] : [...pathOf(command.parent), command.name()]

function usageOf(command: Command): string {
  const names = command.registeredArguments.map((it) => {
    const name = it.name().toUpperCase() + (it.variadic ? '…' : '')
    return it.required ? name : `[${name}]`
  })
  return [...pathOf(command), ...names].join(' ')
}

/** A description can end with `; default: …`, for a default that commander must not fill in. */
function rowOf(option: Option, isRequired = option.mandatory): Row {
  const [meaning = '', described] = option.description.split('; default: ')
  const flags = option.flags.replace(/<(.*)>/, (_, name: string) =>
    name.toUpperCase().replace('FALSE', 'false'),
  )
  const choices =
    option.argChoices === undefined ? '' : `: ${option.argChoices.map(code).join(', ')}`
  const text = described ?? option.defaultValueDescription
  const plain = option.required ? literal(option.defaultValue) : 'off'
  return [
    code(flags),
    isRequired ? 'required' : text === undefined ? plain : prose(text),
    prose(meaning) + choices,
  ]
}

function literal(value: unknown): string {
  if (typeof value === 'number') return String(value)
  return typeof value === 'string' && value !== '' ? code(value) : 'none'
}

/** Sets commands, flags, variables and addresses of a help text as code. */
const prose = (text: string): string =>
  text.replace(
    /(?<!\w)'([^']+)'|--[a-z][a-z-]*|RXRAFT_\w+|[^\s]*(?::\/\/|:PORT)(?:\S*[^\s.,;])?|(?<= ),\w+/g,
    (all, quoted?: string) => code(quoted ?? all),
  )
