import type { Command } from 'commander'
import { expect, it } from 'vitest'
import { processIo } from '../../cli/io.ts'
import { createProgram } from '../../cli/program.ts'
import { rxraft } from '../kv/rxraft.ts'

/** Each command with its first option, and with each required one. */
const casesOf = ({ commands, options }: Command, words: string[] = []): [string, string][] =>
  commands.length > 0
    ? commands.flatMap((it) => casesOf(it, [...words, it.name()]))
    : options
        .filter((it, i) => (i === 0 && !it.hidden) || it.mandatory)
        .map((it) => [words.join(' '), it.long!])

it.each(casesOf(createProgram(processIo, () => {}, '')))(
  '%s names a misspelt %s',
  async (line, flag) => {
    const { code, err } = await rxraft(...line.split(' '), `${flag}x`)
    expect(code).toBe(2)
    expect(err).toContain(`unknown option '${flag}x'\n(Did you mean ${flag}?)`)
  },
)
