import { build } from 'esbuild'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { browse, findChromium } from './browser/chromium.ts'
import type { Answer, Said, Told } from './browser/page.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { Servers } from './servers.ts'
import { eventually } from '../../tools/rig/eventually.ts'

const chromium = findChromium()

// CI must have a browser: without one, the test fails there.
const isSkipped = chromium === undefined && process.env['CI'] === undefined

const why = isSkipped ? ' (skipped: no Chromium here; CHROMIUM may say where one is)' : ''

const secret = 'a secret that is long enough'

/** Bundles `rxraft/kv` for a page. That works only without modules of Node.js. */
async function bundle(): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL('browser/page.ts', import.meta.url))],
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'browser',
    logLevel: 'error',
    // Ignore the paths of this repository's `tsconfig.json`, and bundle the built package.
    tsconfigRaw: {},
  })
  return outputFiles[0]!.text
}

/** Serves the page under a policy that forbids `eval`, and receives its reports. */
class Pages {
  /** Latest report of each page. */
  readonly said = new Map<string, Said>()
  answer: (said: Said) => Answer = () => ({ isEnough: true })

  constructor(
    private readonly script: string,
    private readonly told: Told,
  ) {}

  async open(port: number): Promise<string> {
    const origin = `http://127.0.0.1:${port}`
    const policy = `default-src 'none'; script-src 'self'; connect-src 'self' ws://127.0.0.1:*`
    const server = createServer((request, response) => {
      const send = (type: string, body: string): void => {
        response.writeHead(200, { 'content-type': type, 'content-security-policy': policy })
        response.end(body)
      }
      if (request.url === '/told') return send('application/json', JSON.stringify(this.told))
      if (request.url === '/page.js') return send('text/javascript', this.script)
      if (request.url !== '/said') return send('text/html', PAGE)
      let body = ''
      request.on('data', (data: Buffer) => (body += data.toString()))
      request.on('end', () => {
        const said = JSON.parse(body) as Said
        this.said.set(origin, { ...this.said.get(origin), ...said })
        send('application/json', JSON.stringify(this.answer(said)))
      })
    })
    await new Promise<void>((resolve) => server.listen(port, '127.0.0.1', resolve))
    onTestFinished(() => {
      server.close()
      server.closeAllConnections()
    })
    return origin
  }
}

const PAGE = '<!doctype html><title>rxraft</title><script type="module" src="/page.js"></script>'

const webOf = ({ http }: { readonly http: string }): string =>
  `${http.replace('http', 'ws')}/clients`

test.skipIf(isSkipped)(
  `a web page continues when the leader is killed, and a page of another origin is refused${why}`,
  async () => {
    if (chromium === undefined) throw new Error('no Chromium here, and tests in CI need one')
    const servers = await Servers.create()
    onTestFinished(() => servers.close())
    const [own, other] = (await freePorts(2)) as [number, number]
    const file = join(servers.data, 'secret')
    writeFileSync(file, secret)
    // prettier-ignore
    servers.startAll(['--clients-secret-file', file, '--clients-origin', `http://127.0.0.1:${own}`])
    const leader = await servers.leader()
    const follower = [...servers.running.values()].find(({ id }) => id !== leader.id)!

    // The page gets the address of one server. That one tells it where the leader is, and later the
    // next leader.
    const pages = new Pages(await bundle(), { servers: [webOf(follower)], secret })
    const [origin, stranger] = [await pages.open(own), await pages.open(other)]
    let killedAt: number | undefined
    pages.answer = ({ written = 0, keys }) => {
      if (killedAt === undefined && written >= 100) {
        killedAt = written
        void servers.stop(leader.id, 'SIGKILL')
      }
      const isEnough = killedAt !== undefined && written >= killedAt + 100
      return { isEnough, ...(keys !== undefined && { next: stranger }) }
    }
    onTestFinished(browse(chromium, origin))

    const { written, keys, value } = await eventually(() => {
      const said = pages.said.get(origin)
      if (said?.error !== undefined) throw new Error(said.error.message)
      return said?.keys && said
    }, 'the page')
    const expected = Array.from({ length: written! }, (_, i) => `key-${i}`)
    expect(keys).toEqual([...expected, 'large'])
    expect(value).toBe('as it was')

    const { error } = await eventually(() => pages.said.get(stranger), 'a refusal')
    expect(error?.code).toBe('refused')
    expect(error?.message).toContain(`pages of "${stranger}" must not connect`)
  },
)
