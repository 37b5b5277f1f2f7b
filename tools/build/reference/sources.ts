// Renews the parts of sources that repeat a declaration, where importing it is no option.

import { DECLARATIONS, type Declaration } from '../../../lib/options/options.ts'
import { GIB, grouped, KIB, MIB } from '../../../lib/options/values.ts'
import { optionsOf, RAFT_OPTIONS } from './interfaces.ts'
import { code } from './markdown.ts'

const UNITS = { GiB: GIB, MiB: MIB, KiB: KIB }

const declarations: Partial<Record<string, Declaration<unknown>>> = DECLARATIONS

/** Ends each comment of `RaftOptions` with the range and the default, so that editors show them. */
export function withRangesAndDefaults(source: string): string {
  return optionsOf(RAFT_OPTIONS, source).reduceRight((text, option) => {
    const declaration = declarations[option.name]
    if (declaration === undefined || option.default === 'required') return text
    const { pos, end } = option.comment
    const lines = text
      .slice(pos + 3, end - 2)
      .trim()
      .split(/\n\s*\* ?/)
      .map((line) => line.replace(/^\* /, ''))
      .filter((line) => !/^(Range|Default): /.test(line))
    const all = [...lines, factsOf(option.name, declaration)]
    const comment = ['/**', ...all.map((line) => `   * ${line}`.trimEnd()), '   */'].join('\n')
    return text.slice(0, pos) + comment + text.slice(end)
  }, source)
}

function factsOf(
  name: string,
  { check: { range }, shown, default: value }: Declaration<unknown>,
): string {
  const amount = (count: number): string => {
    if (count === 1 && name.endsWith('Bytes')) return '1 byte'
    const unit = Object.entries(UNITS).find(([, size]) => count > 0 && count % size === 0)
    return unit && name.endsWith('Bytes') ? `${count / unit[1]} ${unit[0]}` : grouped(count)
  }
  const span = ([min, max]: readonly [number, number]): string =>
    `${amount(min)} ${max === Number.MAX_SAFE_INTEGER ? 'or more' : `to ${amount(max)}`}`
  if (shown === undefined && value === undefined)
    throw new Error(`${name} needs \`default\` or \`shown\``)
  const byDefault =
    shown ?? (typeof value === 'number' ? amount(value) : code(JSON.stringify(value)))
  if (range === undefined) return `Default: ${byDefault}.`
  return `Range: ${typeof range === 'string' ? range : span(range)}. Default: ${byDefault}.`
}

/** The options that `OPTION_NAMES` names beside its two lists. */
const NAMED_BESIDE = ['id', 'members', 'initialMembers$', 'transport']

/** Sorts the options of `raft()` into `PROTOCOL` and `ENGINE`. Known names keep their order, which warnings show. */
export const withNames = (source: string): string =>
  source.replace(/(?<=const (PROTOCOL|ENGINE) = `)[^`]*/g, (listed, list: string) => {
    const declared = optionsOf(RAFT_OPTIONS)
      .map(({ name }) => name)
      .filter((name) => !NAMED_BESIDE.includes(name))
      .filter((name) => list === (declarations[name]?.isCore ? 'PROTOCOL' : 'ENGINE'))
    return [...new Set([...listed.split(/\s+/), ...declared])]
      .filter((name) => declared.includes(name))
      .join(' ')
      .replace(/(.{1,80})(?: |$)/g, '$1\n  ')
      .trimEnd()
  })

/** Writes the flag of each option that declares one into `TUNING`. */
export function withFlags(source: string): string {
  const rows = optionsOf(RAFT_OPTIONS).flatMap((option) => {
    const [usage, help] = declarations[option.name]?.flag ?? []
    if (help === undefined) return []
    const text = help.includes('; default: ')
      ? help
      : `${help}; default: ${asTyped(option.default)}`
    return `${option.name}: ${JSON.stringify([usage, text])},`
  })
  return source.replace(/(?<=TUNING = \{)[^]*?(?=\} as const)/, () => `\n${rows.join('\n')}\n`)
}

/** Gives each key below a comment `// FILE#INTERFACE` the default of that option. */
export const withLibraryDefaults = (source: string): string =>
  source.replace(/(?<=\/\/ (\S+#\w+)\n)(?: {2}\w+: .*\n)+/g, (lines, place: string) =>
    lines.replace(/(\w+): .*/g, (_, name: string) => {
      const option = optionsOf(place).find((it) => it.name === name)
      if (option === undefined) throw new Error(`${place} has no option ${name}`)
      return `${name}: ${JSON.stringify(asTyped(option.default))},`
    }),
  )

/** Writes a default as a user would type it after a flag. */
const asTyped = (text: string): string =>
  text
    .replace(/^`\[(\d+), (\d+)\]`$/, '$1-$2')
    .replace(/(?<=\d),(?=\d)|`/g, '')
    .replace(/^(\d+) ([KMG]iB)$/, (_, count: string, unit: keyof typeof UNITS) =>
      String(Number(count) * UNITS[unit]),
    )
