import type { MemberInfo } from '../../../../extensions/admin/memberList.ts'
import {
  foldMessage,
  NOTHING_KNOWN,
  type Message,
  type Overview,
} from '../../../../extensions/admin/overview/overview.ts'
import type { Report } from '../../../../extensions/admin/overview/report.ts'
import { viewOf } from '../../../../extensions/admin/overview/viewOf.ts'
import type { ClusterView, Sentence } from '../../../../extensions/admin/overview/view.ts'

/** Noon, from which the stories count. */
export const NOON = new Date('2026-01-02T12:00:00').getTime()

const SECOND = 1_000
export const DAY = 86_400 * SECOND

export const members = (...ids: readonly string[]): MemberInfo[] =>
  ids.map((id) => ({ id, role: 'voter', peer: `${id}:7001`, http: `http://${id}:8001` }))

/** Tells the story of a cluster, message by message, and shows how it looks. */
export class Story {
  #overview: Overview = NOTHING_KNOWN
  now = NOON

  constructor(
    private readonly ids: readonly MemberInfo[] = members('a', 'b', 'c'),
    by = 'a',
  ) {
    this.hear({ type: 'hello', by, at: NOON })
  }

  hear(message: Message): this {
    this.#overview = foldMessage(this.#overview, { message, at: this.now })
    return this
  }

  report(from: string, report: Partial<Report> = {}): this {
    return this.hear({ type: 'report', from, report: { at: this.now, ...report } })
  }

  /** All servers begin to report. One has led for a while, and the others follow it. */
  led(leader: string, term: number, since: number, more: Partial<Report['facts']> = {}): this {
    const at = this.now - since
    for (const { id } of this.ids) {
      const role = id === leader ? 'leader' : 'follower'
      this.report(id, {
        since: at,
        facts: { cluster: 'shop', members: this.ids, startedAt: at, appliedIndex: 7, ...more },
        roles: [{ at, role, term, leader }],
      })
    }
    return this
  }

  lost(server: string): this {
    return this.hear({ type: 'lost', server, at: this.now })
  }

  /** Time passes, and these servers report. Default: all that answer. */
  wait(ms: number, ids?: readonly string[]): this {
    this.now += ms
    const answering = this.ids.filter(({ id }) => this.#overview.servers[id]?.lostAt === undefined)
    for (const id of ids ?? answering.map((it) => it.id)) this.report(id)
    return this
  }

  view(): ClusterView {
    return viewOf(this.#overview, this.now)
  }
}

/** The sentence with its strong parts between stars. */
export const textOf = (sentence: Sentence): string =>
  sentence.map((part) => (typeof part === 'string' ? part : `**${part.strong}**`)).join('')

/** What stands in the band: headline, sentence and caption. */
export function bandOf({ health }: ClusterView): readonly string[] {
  return [health.level, health.headline, textOf(health.detail), health.quorum.caption]
}
