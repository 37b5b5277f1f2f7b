import { firstValueFrom, throwError, timeout } from 'rxjs'
import { NotLeader, Timeout, type Correction, type MemberCode } from 'rxraft'
import { keptOutBy, LATEST_LEVEL } from 'rxraft/internal'
import { currentStatus, isWitness } from '../currentStatus.ts'
import { formatList } from '../overview/view/format.ts'
import { askMember, type AskingServices } from './askMember.ts'
import { parseBody, rejectUnknownFields } from './memberChange.ts'
import { BODY_BYTES } from './memberRoutes.ts'
import { integerParam } from './parameters.ts'
import { json, refuse, type HttpReply, type Refusal } from './replies.ts'
import type { RequestContext } from './requestContext.ts'
import { routesOf, type Routes } from './routes.ts'

/** Body of the response to `POST /seal`. */
export interface Sealed {
  readonly level: number
  /** Equal to `level` if the request has changed nothing. */
  readonly before: number
  /** The last release that cannot run in this cluster. */
  readonly keepsOut: string | undefined
  /** What this seal has corrected. */
  readonly corrections: readonly Correction[]
}

/** Milliseconds for the members to answer, and then for the entry. */
const [ANSWER_TIMEOUT, SEAL_TIMEOUT] = [2_000, 5_000]

export const sealRoute = (services: AskingServices): Routes =>
  routesOf(services, { '/seal': { POST: seal } })

/** Raises the cluster to `{ level }`, by default the highest of this release. Unlike `node.seal`, it does not wait for a deploy. */
async function seal(services: AskingServices, { body }: RequestContext): Promise<HttpReply> {
  const { node } = services
  const fields = parseBody(await body.read(BODY_BYTES, 'body'))
  rejectUnknownFields(fields, ['level'])
  const level = integerParam(JSON.stringify(fields['level']), 'level', 1) ?? LATEST_LEVEL
  if (isWitness(node)) return askLeader(services, fields)
  // This server may not have applied an earlier seal yet.
  await firstValueFrom(node.readIndex())
  const before = node.tools.level()
  const due = currentStatus(node).seal?.corrections ?? []
  if (level > before) {
    refuseUnlessAllHave(level, await firstValueFrom(node.tools.askMembers(ANSWER_TIMEOUT)))
    const why = 'the seal is not applied yet. Asking again is safe'
    const late = () => throwError(() => new Timeout(SEAL_TIMEOUT, 'unknown', why))
    await firstValueFrom(node.seal(level).pipe(timeout({ first: SEAL_TIMEOUT, with: late })))
  }
  const now = Math.max(level, before)
  const corrections = due.filter((it) => it.level <= now)
  return json(200, { level: now, before, keepsOut: keptOutBy(now), corrections } satisfies Sealed)
}

/** A witness applies no entry, so it would never learn the result. */
async function askLeader(services: AskingServices, fields: object): Promise<HttpReply> {
  const { leader } = currentStatus(services.node)
  if (leader === undefined) throw new NotLeader(undefined)
  return askMember(services, leader, '/seal', fields)
}

function refuseUnlessAllHave(level: number, members: readonly MemberCode[]): void {
  const idsOf = (some: readonly MemberCode[]) => some.map(({ id }) => id)
  const lacking = members.filter(({ code }) => (code?.level ?? 0) < level)
  if (lacking.length === 0) return
  if (lacking.length === members.length && members.every(({ code }) => code)) {
    const highest = Math.max(...members.map(({ code }) => code!.level))
    throw refuse(400, 'bad-body', `level is ${level}: no member has a level above ${highest}`)
  }
  const reasons = lacking.map(({ id, code }) =>
    code === undefined
      ? `${id} does not answer`
      : `${id} runs a release whose highest level is ${code.level}`,
  )
  throw blocked(idsOf(lacking), reasons.join('; '))
}

const blocked = (lacking: readonly string[], reason: string): Refusal =>
  refuse(
    409,
    'seal-blocked',
    `the seal changed nothing, because ${reason}. Start ${formatList(lacking)} with the new release, and try again`,
    { fields: { lacking } },
  )
