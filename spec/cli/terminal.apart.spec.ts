import { readFileSync } from 'node:fs'
import { Command } from 'commander'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { freePorts } from '../../tools/rig/ports.ts'
import { DEMO_MEMBERS, parseAddress, parseMember } from '../../extensions/admin/addresses.ts'
import { parseMemberPriority } from '../../cli/optionParsers.ts'
import { clientCommand } from '../../cli/cliClient.ts'
import { rxraft, started } from '../kv/rxraft.ts'
import { stopAll } from '../kv/support.ts'

afterEach(stopAll)

describe('untrusted data in a terminal', () => {
  const key = 'k\n\t\u001b[2J'
  const value = '\u001b]0;title\u0007\ta\nforged\t1\tline'

  it('stored data is escaped for a terminal, and cannot start a line', async () => {
    const { cli } = await started()
    const { out: written } = await cli(['put', key, value])
    expect(written).toMatch(/^k\\n\\t\\x1b\[2J has version \d+\n$/)
    for (const isTerminal of [true, false]) {
      const { out } = await cli(['list'], { isTerminal })
      const tab = isTerminal ? String.raw`\t` : '\t'
      expect(out.replace(/\t\d+\t/, ' ')).toBe(
        String.raw`k\n\t\x1b[2J \x1b]0;title\x07${tab}a\nforged${tab}1${tab}line` + '\n',
      )
    }
    expect((await cli(['get', key], { isTerminal: true })).out).toBe(
      String.raw`\x1b]0;title\x07` + '\ta\nforged\t1\tline\n',
    )
  })

  it("data from clients stays on one line of the server's log", async () => {
    const id = 'a\u001b[2J'
    const [peer, http] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
    const places = [`--listen=${peer}`, `--http=${http}`, `--member=${id}=${peer},http://${http}`]
    // This server fails at once, because its directory is a file.
    const { err } = await rxraft('serve', `--id=${id}`, '--data=package.json', ...places)
    expect(err).toMatch(/^\S+ info +term=0 event=\S+ a\\x1b\[2J: \w/)
    expect(err).not.toContain('\u001b')
  })

  it('get writes the exact bytes of a value to a pipe', async () => {
    const { cli } = await started()
    await cli(['put', key, value])
    expect((await cli(['get', key])).out).toBe(value)
    const { items } = JSON.parse((await cli(['list', '--json'])).out) as { items: object[] }
    expect(items).toMatchObject([{ key, value }])
  })

  it('get ends a value with one line break in a terminal, and prints binary data as base64', async () => {
    const { cli, running } = await started()
    await cli(['put', 'x', 'one\n'])
    expect((await cli(['get', 'x'], { isTerminal: true })).out).toBe('one\n')
    await running.ask('/kv/x', { method: 'PUT', body: new Uint8Array([0xff]) })
    expect((await cli(['get', 'x'], { isTerminal: true })).out).toBe('base64:/w==\n')
  })
})

describe('parsing what users type', () => {
  it.each(['HTTP://127.0.0.1:PORT/', ' 127.0.0.1:PORT , ', ':PORT', 'http://:PORT'])(
    '"%s" is accepted as a server',
    async (typed) => {
      const { running } = await started()
      const servers = typed.replace('PORT', new URL(running.url).port)
      expect((await rxraft('leader', '--servers', servers)).code).toBe(0)
    },
  )

  it('a member may have spaces around its separators', () => {
    expect(
      parseMember(' a = 127.0.0.1:1, HTTP://127.0.0.1:2, TCP://127.0.0.1:3 , witness'),
    ).toEqual({
      id: 'a',
      peer: '127.0.0.1:1',
      http: 'http://127.0.0.1:2',
      clients: '127.0.0.1:3',
      isWitness: true,
    })
    expect(parseMemberPriority('a = 10')).toEqual(['a', 10])
  })

  it.each([
    ['', DEMO_MEMBERS.map(({ http }) => http)],
    [' ', DEMO_MEMBERS.map(({ http }) => http)],
    ['one:1 HTTP://two', ['http://one:1', 'http://two:80']],
  ])('the variable RXRAFT_SERVERS="%s" is accepted', async (typed, servers) => {
    vi.stubEnv('RXRAFT_SERVERS', typed)
    const command = clientCommand(new Command(), 'test', '')
    await command.parseAsync([], { from: 'user' })
    expect(command.opts()).toMatchObject({ servers })
    vi.unstubAllEnvs()
  })

  it('the error for an invalid address says what is wrong', () => {
    expect(() => parseAddress(':7001')).toThrow('has no host: use 127.0.0.1:7001 for this machine')
    expect(() => parseAddress('db')).toThrow('should be HOST:PORT, such as db:7001')
    expect(() => parseAddress('db:70011')).toThrow('should have a port from 1 to 65535')
    expect(() => parseAddress('::1:7001')).toThrow('in brackets, such as [::1]:7001')
  })
})

it('a server in the process of another program leaves its channel to the parent alone', async () => {
  const unref = vi.spyOn(process.channel!, 'unref')
  const [peer, http] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
  const places = [`--listen=${peer}`, `--http=${http}`, `--member=a=${peer},http://${http}`]
  const { err } = await rxraft('serve', '--id=a', '--data=package.json', ...places)
  expect(err).toContain('stops with exit code')
  expect(unref).not.toHaveBeenCalled()
})

it('--version prints the version', async () => {
  const { version } = JSON.parse(readFileSync('package.json', 'utf8')) as { version: string }
  expect(await rxraft('--version')).toEqual({ code: 0, out: `${version}\n`, err: '' })
})
