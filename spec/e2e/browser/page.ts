/** Runs in the browser: uses the store, and reports to the test. */
import { firstValueFrom } from 'rxjs'
import { connect, type Change } from 'rxraft/kv'

/** Instructions for a page. */
export interface Told {
  readonly servers: readonly string[]
  readonly secret: string
}

/** Report of a page. Each report replaces the one before. */
export interface Said {
  readonly written?: number
  readonly keys?: readonly string[]
  readonly value?: string
  readonly error?: { readonly code: string; readonly message: string }
}

/** Response to a report: whether to continue, and where. */
export interface Answer {
  readonly isEnough: boolean
  readonly next?: string
}

declare const location: { href: string }

async function say(said: Said): Promise<Answer> {
  const response = await fetch('/said', { method: 'POST', body: JSON.stringify(said) })
  return (await response.json()) as Answer
}

/** Writes one key after the other until the test says stop, and watches the changes. */
async function use({ servers, secret }: Told): Promise<Said> {
  // A browser keeps the real time while the servers' clock slows down, so only the test has a limit.
  const store = connect({ servers, secret, timeout: Infinity })
  const changes: Change[] = []
  store.watch('', 1).subscribe((change) => changes.push(change))
  let written = 0
  for (let isEnough = false; !isEnough; written++) {
    await firstValueFrom(store.put(`key-${written}`, `value ${written}`))
    if (written % 10 === 0) ({ isEnough } = await say({ written }))
  }
  const large = 'x'.repeat(300_000)
  await firstValueFrom(store.put('large', large))
  const item = await firstValueFrom(store.get('large'))
  while (changes.length <= written) await new Promise((resolve) => setTimeout(resolve, 5))
  store.close()
  const value = new TextDecoder().decode(item?.value)
  return { written, keys: changes.map(({ key }) => key), value: value === large ? 'as it was' : '' }
}

const told = (await (await fetch('/told')).json()) as Told
const said = await use(told).catch(
  ({ code, message }: { readonly code: string; readonly message: string }): Said => ({
    error: { code, message },
  }),
)
const { next } = await say(said)
if (next !== undefined) location.href = next
