import {
  Catch,
  HttpException,
  Inject,
  Logger,
  type ArgumentsHost,
  type ExceptionFilter,
} from '@nestjs/common'
import { BaseExceptionFilter, HttpAdapterHost } from '@nestjs/core'
import { CommandFailed, ConfigError, InvalidCommand, messageOf, RaftError } from 'rxraft'
import { describeThrown, printable } from 'rxraft/internal'

/** The statuses that do not follow from `outcome` and `retryable`. */
const STATUSES: Readonly<Record<string, number>> = {
  'invalid-command': 400,
  'not-replicable': 400,
  'job-not-found': 404,
  'lock-busy': 409,
  compacted: 410,
  'command-too-large': 413,
  diverged: 503,
  'no-state': 503,
  stopped: 503,
  'no-space': 507,
}

/** The error's own message can name servers and files, so only the log gets it. */
const SERVER_MESSAGES: Readonly<Record<number, string>> = {
  500: 'the server has failed',
  503: 'the server cannot do this now: try again',
  504: 'the outcome is unknown: the request may have taken effect',
  507: 'the server has no space for new data',
}

function statusOf({ code, outcome, retryable }: RaftError): number {
  if (outcome === 'unknown') return 504
  if (code === 'command-failed' && !retryable) return 422
  return STATUSES[code] ?? (retryable ? 503 : 500)
}

function bodyOf(error: RaftError) {
  const { code, outcome, retryable } = error
  const statusCode = statusOf(error)
  const message =
    SERVER_MESSAGES[statusCode] ?? messageOf(error instanceof CommandFailed ? error.cause : error)
  const details = error instanceof InvalidCommand && { issues: error.issues }
  return { statusCode, error: code, message, outcome, retryable, ...details }
}

/**
 * Answers the errors of rxraft in HTTP requests: with 4xx if the request is refused, 503 if it can be repeated, and 504
 * if its outcome is unknown.
 *
 * ```ts
 * providers: [{ provide: APP_FILTER, useClass: RaftExceptionFilter }]
 * ```
 */
@Catch(RaftError)
export class RaftExceptionFilter implements ExceptionFilter<RaftError> {
  private readonly logger = new Logger('rxraft')

  constructor(@Inject(HttpAdapterHost) private readonly adapterHost: HttpAdapterHost) {
    if (adapterHost === undefined)
      throw new ConfigError(
        'the argument of RaftExceptionFilter',
        adapterHost,
        'app.get(HttpAdapterHost)',
      )
  }

  catch(error: RaftError, host: ArgumentsHost): void {
    // In GraphQL and microservices, Nest handles the error if its filter returns nothing.
    if (host.getType() !== 'http') return
    const { httpAdapter } = this.adapterHost
    const response = host.switchToHttp().getResponse<unknown>()
    const body = bodyOf(error)
    const status = body.statusCode
    // That message repeats the error of a handler, which can quote the job.
    const reason = error.code === 'job-failed' ? describeThrown(error) : String(error)
    if (status >= 500) this.logger.error(printable(`a request fails with ${status}: ${reason}`))
    if (status === 503 && !httpAdapter.isHeadersSent(response))
      httpAdapter.setHeader(response, 'Retry-After', '1')
    new BaseExceptionFilter(httpAdapter).catch(new HttpException(body, status), host)
  }
}
