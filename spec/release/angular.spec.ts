// Runs examples/nest from the packed package by the commands of its README, on free ports.
import { chmodSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { Child } from '../../tools/rig/child.ts'
import { eventually } from '../../tools/rig/eventually.ts'
import { freePorts } from '../../tools/rig/ports.ts'
import { blocksOf } from '../docs/blocks.ts'
import { lacksBrowser, shows, useBrowser } from '../e2e/browser/dashboard.ts'
import { execute } from '../e2e/npm.ts'
import { forTest } from '../support/forTest.ts'
import { packed } from '../support/packed.ts'
import { removeDirectory } from '../support/removeDirectory.ts'

const ALL = [1, 2, 3]

/** Read at each use, because the variable that gives children the spec's `Date.now()` is set after this file loads. */
const environment = (): NodeJS.ProcessEnv => ({
  ...process.env,
  NODE_ENV: undefined,
  NODE_EXTRA_CA_CERTS: process.env['REGISTRY_CA_CERTS'],
  PATH: `${process.env['PATH']}:/usr/sbin`,
  NG_CLI_ANALYTICS: 'false',
  TOKEN_SECONDS: '8',
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
})

const open = useBrowser()
const cwd = mkdtempSync(join(tmpdir(), 'rxraft-angular-'))
const ports = await freePorts(7)
const urlOf = (n: number) => `http://127.0.0.1:${ports[n]}`
const relocated = (text: string) =>
  text.replace(/(300|770)([0-3])/g, (_, kind, n) => `${ports[+n + (kind === '770' ? 3 : 0)]}`)
const blockOf = (mark: string) =>
  blocksOf('examples/nest/README.md').find(({ marks }) => marks.includes(mark))!.code
const shell = (script: string) => execute('bash', ['-ec', script], { cwd, env: environment() })
const read = (file: string) => readFileSync(join(cwd, file), 'utf8')
let built: { stdout: string; stderr: string }

beforeAll(async () => {
  await shell(`npm init -y && npm install ${(await packed()).path} rxjs@7\n${blockOf('install')}`)
  built = await shell(blockOf('build'))
  writeFileSync(join(cwd, 'nginx.conf'), relocated(read('nginx.conf')))
  // Under root, nginx reads the page as another user.
  chmodSync(cwd, 0o755)
}, 900_000)
afterAll(() => removeDirectory(cwd))

/** Starts nginx, and returns a function that starts a replica. */
async function startProxy(): Promise<(n: number) => Promise<Child>> {
  const [, exports, replica, nginx] = /(.*)for n .*?do\s+(.*)&\sdone\s(.*)&/s.exec(
    blockOf('start'),
  )!
  const { stdout } = await shell(`${relocated(exports!)}node -p 'JSON.stringify(process.env)'`)
  const options = { cwd, env: JSON.parse(stdout) as NodeJS.ProcessEnv, detached: true }
  async function start(command: string, url: string): Promise<Child> {
    const child = forTest(new Child('bash', ['-c', `exec env ${relocated(command)}`], options))
    await child.until(async () => (await fetch(url).catch(() => undefined))?.ok, command)
    return child
  }
  await start(nginx!, urlOf(0))
  return (n) => start(replica!.replaceAll('$n', `${n}`), `${urlOf(n)}/raft/readyz`)
}

const button = (page: Page, name: string, disabled = false) =>
  page.getByRole('button', { name, exact: true, disabled })

async function logIn(page: Page, user: string): Promise<void> {
  await page.getByLabel('Name').fill(user)
  await button(page, 'Log in').click()
  await button(page, 'E8').waitFor()
}

it("Angular's CLI builds the page without a warning", () => {
  expect(built.stdout).toContain('Application bundle generation complete')
  expect(built.stdout + built.stderr).not.toMatch(/warning/i)
})

it('the repository installs no Angular', () => {
  expect(readFileSync('package-lock.json', 'utf8')).not.toContain('@angular')
})

it('beside the imports, at most 30 lines set up the module, the server, the client and the page', () => {
  const client = read('page/session.ts').match(/(connect\({|ngOnDestroy).*?\n {2}}/gs)!
  const lines = [...['app.ts', 'main.ts', 'page/main.ts'].map(read), ...client]
    .join('\n')
    .split('\n')
  expect(lines.filter((line) => !/^(import |$)/.test(line)).length).toBeLessThanOrEqual(30)
})

it.skipIf(lacksBrowser)(
  'a page logs in, outlives its token, and books through a rolling deploy, with a clean console',
  { timeout: 600_000 },
  async () => {
    const startReplica = await startProxy()
    const replicas = await Promise.all(ALL.map(startReplica))
    const [ann, bob] = [await open('about:blank'), await open('about:blank')]
    const surprises: string[] = []
    for (const page of [ann, bob]) {
      page.on('console', (message) => surprises.push(message.text()))
      await page.goto(urlOf(0))
      page.on('load', () => surprises.push('the page was loaded again'))
    }
    await Promise.all([logIn(ann, 'Ann'), logIn(bob, 'Bob')])

    const booked: string[] = []
    async function book(seat: string): Promise<void> {
      await button(ann, seat).click()
      await button(ann, `Book ${seat}`).click()
      await shows(ann, `${seat} is booked. We have mailed your ticket.`)
      await button(bob, seat, true).waitFor()
      booked.push(seat)
    }

    // A hold lasts longer than a token, so its end reaches a live query whose token has expired.
    await button(bob, 'E1').click()
    await button(ann, 'E1', true).waitFor()
    await Promise.all([ann.waitForEvent('websocket'), button(ann, 'E1').waitFor()])

    // This token is younger than that of the page, so the next command has an expired one.
    const { token } = (await (await ann.request.get(`${urlOf(0)}/api/login`)).json()) as {
      token: string
    }
    await eventually(() => Date.now() > Number(token.split('.')[1]), 'the token expires')
    await Promise.all([ann.waitForEvent('websocket'), book('D1')])

    await button(bob, 'E2').click()
    await button(ann, 'E2', true).waitFor()
    for (const n of ALL) {
      const bookRow = async () => {
        for (const number of '1234') await book(`${'ABC'[n - 1]}${number}`)
      }
      const restart = async () => {
        // Nest ends a graceful shutdown with the signal that began it.
        expect(await replicas[n - 1]!.end('SIGTERM')).toEqual({ code: null, signal: 'SIGTERM' })
        replicas.push(await startReplica(n))
      }
      await Promise.all([bookRow(), restart()])
    }
    await button(ann, 'E2').waitFor()
    expect(await (await fetch(`${urlOf(0)}/api/free`)).json()).toBe(40 - booked.length)
    const log = replicas.map((replica) => replica.output()).join('\n')
    expect(log.match(/\w+(?= goes to Ann)/g)!.sort()).toEqual(booked.sort())
    expect(log).not.toMatch(/ERROR|could not finish/)

    await button(ann, 'Log out Ann').click()
    await logIn(ann, 'Eve')
    await shows(ann, 'Choose a seat.')
    expect(surprises).toEqual([])
  },
)
