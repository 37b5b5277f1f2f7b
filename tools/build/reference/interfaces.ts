// Reads options from their interfaces. A doc comment can end with `Range: ….` and `Default: ….`

import { readFileSync } from 'node:fs'
import ts from 'typescript'

export interface DocumentedOption {
  readonly name: string
  readonly type: string
  readonly text: string
  readonly range: string | undefined
  readonly default: string
  /** The last `//` comment above it in the interface: the heading of its table. */
  readonly group: string | undefined
  /** Where its doc comment begins and ends in the file. */
  readonly comment: ts.TextRange
}

export const RAFT_OPTIONS = 'lib/options/options.ts#RaftOptions'

/** Returns the options that the interface `FILE#NAME` declares itself. */
export function optionsOf(place: string, source?: string): DocumentedOption[] {
  const [path = '', name] = place.split('#')
  const file = ts.createSourceFile(
    path,
    source ?? readFileSync(path, 'utf8'),
    ts.ScriptTarget.Latest,
    true,
  )
  const found = file.statements
    .filter(ts.isInterfaceDeclaration)
    .find((it) => it.name.text === name)
  if (found === undefined) throw new Error(`${path} has no interface ${String(name)}`)
  let group: string | undefined
  return found.members.map((member) => {
    const comments = ts.getLeadingCommentRanges(file.text, member.pos) ?? []
    const textOf = ({ pos, end }: ts.TextRange): string => file.text.slice(pos, end)
    const heading = comments.find((it) => textOf(it).startsWith('//'))
    if (heading !== undefined) group = textOf(heading).slice(2).trim()
    const comment = comments.find((it) => textOf(it).startsWith('/**'))
    if (comment === undefined)
      throw new Error(`${member.name!.getText()} of ${place} needs a doc comment`)
    return { ...describe(member, textOf(comment)), group, comment }
  })
}

function describe(
  member: ts.TypeElement,
  comment: string,
): Omit<DocumentedOption, 'group' | 'comment'> {
  const words = comment
    .slice(3, -2)
    .replace(/^\s*\*(?= |$)/gm, '')
    .replace(/\s+/g, ' ')
    .trim()
  const [, text = '', range, byDefault = 'none'] =
    /^(.*?)(?: ?Range: (.*?)\.)?(?: ?Default: (.*)\.)?$/.exec(words)!
  return {
    name: member.name!.getText(),
    type: typeOf(member),
    text,
    range,
    default: member.questionToken === undefined ? 'required' : byDefault,
  }
}

/** A short type for a table: the API reference has the whole one. */
function typeOf(member: ts.TypeElement): string {
  if (!ts.isPropertySignature(member)) return 'function'
  const type = member.type!
  const parts = ts.isUnionTypeNode(type) ? [...type.types] : [type]
  return parts
    .map(shorten)
    .filter((part) => part !== 'undefined')
    .join(' | ')
}

function shorten(type: ts.TypeNode): string {
  if (ts.isParenthesizedTypeNode(type)) return `(${shorten(type.type)})`
  if (ts.isFunctionTypeNode(type)) {
    return `(${type.parameters.map(({ name }) => name.getText()).join(', ')}) => ${shorten(type.type)}`
  }
  return type
    .getText()
    .replace(/\s+/g, ' ')
    .replaceAll('readonly ', '')
    .replace(/^Readonly<(.*)>$/, '$1')
    .replace(/^Omit< ?(\w+),.*/, '$1')
    .replace(/<[A-Z](, [A-Z])*>/g, '')
}
