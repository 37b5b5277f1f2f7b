import { NEVER, Subject } from 'rxjs'
import { raft, type Notice } from 'rxraft'
import { admin } from 'rxraft/admin'
import { memory } from 'rxraft/storage/memory'
import { expect, it } from 'vitest'
import type { LogRecord } from '../../../extensions/admin/monitoring/logLine.ts'
import { logLines } from '../../../extensions/admin/monitoring/logLines.ts'
import type { Report } from '../../../extensions/admin/overview/report.ts'
import { CODES } from '../../../node/notices/codes.ts'
import { connected, headers, served, token } from './support.ts'

const readToken = 'the-token-that-only-reads'
const SECRET = 'card 4111'

const machine = {
  initial: 0,
  apply(): never {
    // eslint-disable-next-line @typescript-eslint/only-throw-error -- Applications throw texts too.
    throw SECRET
  },
}

async function application() {
  const inbound$ = new Subject<Notice>()
  const logged: Notice[] = []
  const node = raft({
    id: 'a',
    machine,
    transport: () => inbound$,
    log: (it) => logged.push(it),
    storage: memory(),
  })
  const url = await served(admin(node, { token, readToken }))
  await connected(node).ready()
  const debugLog = async (): Promise<LogRecord[]> => {
    const text = await (await fetch(`${url}/debug/log`, { headers })).text()
    return text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as LogRecord)
  }
  return { node, url, inbound$, logged, debugLog }
}

/** Reads a response that does not end, until `pattern` matches. */
async function readUntil({ body }: Response, pattern: RegExp): Promise<RegExpExecArray> {
  let text = ''
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
    const found = pattern.exec((text += chunk))
    if (found !== null) return found
  }
  throw new Error(`no ${String(pattern)} in ${text}`)
}

/** The notices of the first report, as the dashboard gets them. */
async function onDashboard(url: string) {
  const headers = { authorization: `Bearer ${readToken}` }
  const [, data] = await readUntil(
    await fetch(`${url}/overview/own`, { headers }),
    /^data: (.*)\n/m,
  )
  return (JSON.parse(data!) as Report).events!.filter((event) => event.type === 'notice')
}

const notice = (code: string): Notice => ({ type: 'notice', source: 'engine', code, message: code })

/** The dashboard shows these as a lost contact. */
const CONTACTS = ['peer-disconnected', 'peer-unreachable']

const warnings = Object.entries(CODES).filter(
  ([code, { level }]) => (level === 'warn' || level === 'error') && !CONTACTS.includes(code),
)

// A server remembers 30 notices.
it.each([0, 25, 50])('warnings from number %i on have one level everywhere', async (from) => {
  const some = warnings.slice(from, from + 25).map(([code, { level }]) => [code, level] as const)
  expect(some).not.toEqual([])
  const { node, url, inbound$, debugLog } = await application()
  for (const [code] of some) inbound$.next(notice(code))
  await node.ready()
  expect((await onDashboard(url)).map(({ code, level }) => [code, level])).toEqual(some)
  // The log of a server has a line of its own about a missing leader.
  expect((await debugLog()).map(({ event, level }) => [event, level])).toEqual(
    expect.arrayContaining(some.filter(([code]) => code !== 'no-leader')),
  )
})

it('only the log of the application gets what `apply` threw', async () => {
  const { node, url, inbound$, logged, debugLog } = await application()
  const tracing = await fetch(`${url}/debug/trace?seconds=60`, { headers })
  await expect(node.apply(1)).rejects.toThrow(SECRET)
  inbound$.next({ ...notice('upgrade-refused'), message: SECRET, cause: SECRET })
  await node.ready()
  expect(logged.filter(({ cause }) => String(cause).includes(SECRET))).toHaveLength(2)
  const { input: trace } = await readUntil(tracing, /"step".*upgrade-refused.*\n/)
  for (const seen of [await onDashboard(url), await debugLog(), trace]) {
    expect(JSON.stringify(seen)).toContain('`apply` threw an error')
    expect(JSON.stringify(seen)).toContain('upgrade-refused')
    expect(JSON.stringify(seen)).not.toContain(SECRET)
  }
})

it('a second stall is logged again, and a second failure to connect is not', () => {
  const stall = notice('storage-stalled')
  const refusal = { ...notice('peer-refused'), source: 'transport' } as const
  const trace$ = new Subject<Notice>()
  const codes: string[] = []
  const node = { trace$, role$: NEVER, leader$: NEVER, status$: NEVER }
  logLines(node, () => true).subscribe(({ code }) => codes.push(code))
  for (const it of [stall, stall, refusal, refusal]) trace$.next(it)
  expect(codes).toEqual(['storage-stalled', 'storage-stalled', 'peer-refused'])
})
