import { Option, type Command, type CommandOptions } from 'commander'
import { credentialsIn, credentialOptions } from './credentialFlags.ts'
import type { Credentials } from '../extensions/admin/access/credentials.ts'
import { DEMO_MEMBERS, parseContacts } from '../extensions/admin/addresses.ts'
import { parseInteger, parseWith } from './optionParsers.ts'
import {
  requestWithRetry,
  type RequestOptions,
} from '../extensions/admin/httpClient/requestWithRetry.ts'
import {
  HttpError,
  type HttpResponse,
  type HttpRequest,
} from '../extensions/admin/httpClient/httpRequest.ts'
import type { Io } from './io.ts'
import { printable, printableJson } from '../extensions/admin/printable.ts'

/** Options of all commands that send requests to servers. */
export interface ClientCommandOptions {
  readonly servers: readonly string[]
  readonly credentials?: Credentials
  readonly json?: true
}

export function clientCommand(
  program: Command,
  usage: string,
  description: string,
  options: CommandOptions = {},
): Command {
  const servers = new Option(
    '--servers <addresses>',
    'addresses of servers or URLs of admin(), separated by commas, to ask one after another',
  )
    .argParser(parseWith(parseContacts))
    .default(
      DEMO_MEMBERS.map(({ http }) => http),
      'RXRAFT_SERVERS, or the servers of the demo',
    )
  // Ignore a variable that is set to an empty string.
  const isSet = (process.env['RXRAFT_SERVERS'] ?? '').trim() !== ''
  const command = program.command(usage, options).description(description)
  command.hook('preAction', () => {
    const fail = (message: string): never => command.error(`error: ${message}`)
    command.setOptionValue('credentials', credentialsIn(command.opts(), fail))
  })
  for (const option of credentialOptions()) command.addOption(option)
  return command
    .addOption(isSet ? servers.env('RXRAFT_SERVERS') : servers)
    .option('--json', 'print JSON')
}

export const integerOption = (flags: string, description: string): Option =>
  new Option(flags, description).argParser(parseWith(parseInteger))

/** Sends a request, and throws `HttpError` if the response has an error status. */
export async function request(
  httpRequest: HttpRequest,
  options: RequestOptions,
): Promise<HttpResponse> {
  const response = await requestWithRetry(httpRequest, options)
  if (response.status >= 400) throw new HttpError(response)
  return response
}

/**
 * Prints JSON or text. Escapes control characters, since stored data could otherwise control the
 * terminal.
 */
export function print<T>(
  io: Io,
  { json }: Pick<ClientCommandOptions, 'json'>,
  value: T,
  human: (value: T) => string,
): void {
  const text =
    json === undefined ? printable(human(value), '\n\t') : printableJson(JSON.stringify(value))
  if (text !== '') io.out(`${text}\n`)
}
