import { Option, type Command } from 'commander'
import { parseWith } from '../../../cli/optionParsers.ts'
import type { Io } from '../../../cli/io.ts'
import { formatEntry, parseRole } from '../../../extensions/admin/access/accessList.ts'
import { appendLine } from '../../access/files.ts'
import type { Role } from '../../../extensions/admin/access/rights.ts'
import { createToken } from '../../../extensions/admin/access/tokens.ts'
import { printable } from '../../../extensions/admin/printable.ts'

interface TokenFlags {
  readonly role: Role
  readonly prefix?: string
  readonly note?: string
  readonly accessFile?: string
}

export function addTokenCommand(program: Command, io: Io): void {
  const token = program.command('token').description('create tokens for the HTTP port')
  const create = token
    .command('create')
    .description('print a new token, and its line for the access file')
    .addOption(
      new Option('--role <role>', 'read, write (reads, too) or admin (members and snapshots, too)')
        .argParser(parseWith(parseRole))
        .makeOptionMandatory(),
    )
    .option('--prefix <prefix>', 'only for keys with this prefix')
    .option('--note <text>', 'note for the access file, such as who has the token')
    .option('--access-file <file>', 'add the line to this file')
  create.action((flags: TokenFlags) => {
    if (flags.role === 'admin' && flags.prefix !== undefined) {
      create.error("error: option '--prefix' is for read and write: an admin changes all members")
    }
    if (flags.prefix === '') {
      create.error("error: option '--prefix' is empty: name a prefix, or leave it out for all keys")
    }
    printToken(io, flags)
  })
}

/** Prints only the token to standard output, so that it can be redirected to a file. */
function printToken(io: Io, { accessFile, note, ...right }: TokenFlags): void {
  const token = createToken()
  const day = new Date().toISOString().slice(0, 10)
  const line = formatEntry(token, right, note === undefined ? day : `${note}, ${day}`)
  if (accessFile === undefined) {
    io.err(
      `Add this line to the --access-file of each server, and remove it to revoke the token:\n${line}\n`,
    )
  } else {
    appendLine(accessFile, line)
    io.err(
      `Added the token to ${printable(accessFile)}. Each server needs this line. Remove it to revoke the token\n`,
    )
  }
  io.out(`${token}\n`)
}
