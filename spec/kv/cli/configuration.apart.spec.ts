import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { Command } from 'commander'
import { afterEach, describe, expect, it, vi } from 'vitest'
import { addConfiguration } from '../../../kv/cli/serve/configuration.ts'
import {
  fromEnvironment,
  fromFile,
  variableOf,
} from '../../../kv/cli/serve/configuration/sources.ts'
import { serveFlags } from '../../../kv/cli/serve/serveFlags.ts'
import { temporaryDirectories } from '../../adapters/storage/directories.ts'
import { blocksOf } from '../../docs/blocks.ts'
import { rxraft } from '../rxraft.ts'

const temporary = temporaryDirectories()

afterEach(() => vi.unstubAllEnvs())

const A = 'a=127.0.0.1:7001,http://127.0.0.1:8001'
const B = 'b=127.0.0.1:7002,http://127.0.0.1:8002'
const OWN = 'id = "a"\ndata = "data"\nlisten = "127.0.0.1:7001"\nhttp = "127.0.0.1:8001"\n'
/** Five lines. */
const TOML = `${OWN}member = ["${A}"]\n`

function saved(content: string | Uint8Array, name = 'rxraft.toml'): string {
  const path = join(temporary(), name)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, content)
  return path
}

/** The options that a server would start with. */
async function optionsOf(path: string, ...args: string[]) {
  const command = new Command().exitOverride()
  const read = addConfiguration(command)
  command.parse(['--config', path, ...args], { from: 'user' })
  return (await read()).options
}

describe('the configuration of a replica', () => {
  const REPLICA = 'data = "data"\nhttp = "127.0.0.1:8001"\ndiscover = "peers"\n'
  const secret = (): string[] => ['--secret-file', saved('a secret of these specs', 'secret')]

  it('needs neither an id nor a port for peers', async () => {
    const { replica } = await optionsOf(saved(`${REPLICA}bootstrap = false`), ...secret())
    expect(replica).toMatchObject({ discover: 'peers:7001', bootstrap: false })
  })

  it('takes lists and variables, and --discover replaces the members of the file', async () => {
    vi.stubEnv('RXRAFT_DISCOVER', '127.0.0.1:7001, localhost')
    vi.stubEnv('RXRAFT_VOTERS', '5')
    expect(await optionsOf(saved(`${TOML}existing = true`))).toMatchObject({
      members: [],
      replica: { discover: '127.0.0.1:7001,localhost:7001', voters: 5 },
    })
  })

  it.each([
    ['voters = 16', "rxraft.toml:4: option '--voters' is invalid"],
    ['bootstrap = 1', "rxraft.toml:4: option '--bootstrap' is invalid"],
    ['bootstrap = true', 'a number of replicas, such as 3, or false'],
    ['dns-server = "here"', "rxraft.toml:4: option '--dns-server' is invalid"],
    ['advertise = "0.0.0.0:7001,http://a:8001"', "option '--advertise' is invalid"],
    [`member = ["${A}"]`, "'--discover' cannot be used with '--member'"],
  ])('config check refuses %s', async (line, message) => {
    const { code, err } = await rxraft('config', 'check', saved(REPLICA + line), ...secret())
    expect([code, err]).toEqual([2, expect.stringContaining(message)])
  })

  it('config check misses the secret, and --discover beside --voters', async () => {
    expect((await rxraft('config', 'check', saved(REPLICA))).err).toContain("'--secret-file'")
    const { err } = await rxraft('config', 'check', saved(`${TOML}voters = 3`))
    expect(err).toContain("option '--discover' is missing")
  })
})

describe('the sources of a configuration', () => {
  it('a flag wins over a variable, a variable over the file, and the file over the default', async () => {
    const path = saved(`${TOML}max-value = 1000`)
    vi.stubEnv('RXRAFT_MAX_VALUE', '')
    expect(await optionsOf(path)).toMatchObject({ maxValueBytes: 1000, cluster: 'rxraft' })
    vi.stubEnv('RXRAFT_MAX_VALUE', '2000')
    expect((await optionsOf(path)).maxValueBytes).toBe(2000)
    expect((await optionsOf(path, '--max-value=3000')).maxValueBytes).toBe(3000)
  })

  it('every flag is also a variable and a key', async () => {
    const options = serveFlags().filter((option) => option.name() !== 'config')
    for (const option of options) {
      vi.stubEnv(variableOf(option.name()), '1')
      expect(fromEnvironment(options)[0]?.option).toBe(option)
      expect((await fromFile(options, saved(`${option.name()} = 1`)))[0]?.option).toBe(option)
      vi.unstubAllEnvs()
    }
  })

  it('a variable turns a switch of the file on or off', async () => {
    const path = saved(`${TOML}existing = true\nforward = false\nlearner = false`)
    expect(await optionsOf(path)).toMatchObject({ isExisting: true, forward: false })
    vi.stubEnv('RXRAFT_EXISTING', 'False')
    vi.stubEnv('RXRAFT_NO_FORWARD', '0')
    const { isExisting, forward } = await optionsOf(path)
    expect([isExisting, forward]).toEqual([undefined, true])
  })

  it.each([' ', ',', '; ', '\r\n'])(
    'members that %j separates replace those of the file',
    async (between) => {
      vi.stubEnv('RXRAFT_MEMBER', `${B},witness${between}${A}${between}`)
      const { members } = await optionsOf(saved(TOML))
      expect(members).toMatchObject([{ id: 'b', isWitness: true }, { id: 'a' }])
    },
  )

  it('a server joins with the file of the initial members', async () => {
    const path = saved(`${TOML}existing = true\npriority = { a = 5 }`)
    expect(await optionsOf(path, '--join=127.0.0.1:8002')).toMatchObject({
      members: [],
      joinOptions: { contacts: ['http://127.0.0.1:8002'] },
    })
  })

  const json = blocksOf('docs/reference/command-line.md').find((it) => it.language === 'json')!.code

  it.each([
    ['the JSON of the docs', json, 'rxraft.json'],
    [
      'a comment, null and a last comma',
      json.replace(/\}\s*$/, ', "clients": null, // no\n}'),
      'config',
    ],
    ['a byte order mark and CRLF', `\ufeff${TOML.replaceAll('\n', '\r\n')}`, 'RXRAFT.TOML'],
    ['a table of members', `${OWN}[member]\na = "${A.slice(2)}"`, 'rxraft.conf'],
    ['other spellings of names', `${TOML}max_value = 1_000\nlogLevel = 'warn'`, 'rxraft.toml'],
  ])('a file with %s is read, and its paths begin at its folder', async (_, content, name) => {
    const path = saved(content, name)
    const { data, members } = await optionsOf(path)
    expect(data).toContain(join(dirname(path), 'data'))
    expect(members).toEqual([{ id: 'a', peer: '127.0.0.1:7001', http: 'http://127.0.0.1:8001' }])
  })
})

describe('rxraft config check', () => {
  it('prints the origin of each setting, and creates nothing', async () => {
    const path = saved(TOML)
    vi.stubEnv('RXRAFT_CONFIG', path)
    vi.stubEnv('RXRAFT_CLUSTER', 'shop')
    const { code, out } = await rxraft('config', 'check', '--heartbeat=20')
    expect(code).toBe(0)
    expect(out).toMatch(/^listen +127.0.0.1:7001 +.*rxraft.toml:3$/m)
    expect(out).toMatch(/^cluster +shop +RXRAFT_CLUSTER$/m)
    expect(out).toMatch(/^heartbeat +20 +command line$/m)
    expect(existsSync(join(dirname(path), 'data'))).toBe(false)
  })

  it.each([
    ['hartbeat = 9', '6: unknown option "hartbeat": did you mean "heartbeat"?'],
    ['heartbeat = "fast"', `6: option '--heartbeat' is invalid: "fast" should be a whole`],
    ['heartbeat = 100', "6: option '--election-timeout' is invalid"],
    ['heartbeat = [1]', '6: "heartbeat" has a list: expected <ms>'],
    ['cluster = ""', '6: "cluster" has an empty value'],
    ['heartbeat\u00a0= 9', '6: Unexpected character (the line has a no-break space)'],
    ['cluster = shop', '6: Unexpected character: expected TOML'],
    ['existing = "maybe"', `6: option '--existing' is invalid: "maybe" should be true or false`],
    ['log-level = "loud"', "6: option '--log-level' is invalid: Allowed choices"],
    ['priority = [\n"a=1",\n"b"]', "8: option '--priority' is invalid"],
    ['join = "127.0.0.1:8002"', "6: option '--join' cannot be used with '--member'"],
    ['secret-file = "none"', "6: option '--secret-file' cannot be read"],
    ['clients = "0.0.0.0:9001"', "6: option '--clients' is invalid"],
    ['clients = "127.0.0.1:8001"', "6: option '--clients' has port 8001, as '--http' has"],
    ['max-value = 1\nmaxValue = 2', '7: "maxValue" is set in line 6, too'],
    ['"\\u001b[2J" = 1', '6: unknown option "\\x1b[2J"'],
  ])('names the file and the line of %j', async (line, error) => {
    const path = saved(TOML + line)
    const { code, err } = await rxraft('config', 'check', path)
    expect(err).toContain(`error: ${path}:${error}`)
    expect(code).toBe(2)
  })

  it.each([
    ['{\n"id": "a"\n"data": "d"}', ':3: Unexpected token'],
    ['{"id": "a",\n"id": "b"}', ':2: "id" is set in line 1, too'],
    ['[]', ':1: expected an object'],
  ])('names the line of the mistake in the JSON %j', async (text, error) => {
    expect((await rxraft('config', 'check', saved(text, 'a.json'))).err).toContain(error)
  })

  it.each([
    [['--http=0.0.0.0:7001', '--http-open'], "option '--http' has port 7001, as '--listen' has"],
    [[`--member=${A}`, `--member=b${A.slice(1)}`], 'has 127.0.0.1:7001 for both a and b'],
    [['--http=0.0.0.0:8001'], 'Add --access-file FILE, or --http-open if that is intended'],
  ])('refuses %j, with which no cluster starts', async (flags, error) => {
    const { code, err } = await rxraft('config', 'check', saved(TOML), ...flags)
    expect([code, err]).toEqual([2, expect.stringContaining(error)])
  })

  const ACCESS = 'read certificate:shop'
  const secret = () => `--secret-file=${saved('s'.repeat(32))}`

  it.each<[() => string[], string]>([
    [
      () => ['--http=0.0.0.0:8001', '--http-open', '--join=:8002'],
      'cannot reach a at 0.0.0.0:8001',
    ],
    [
      () => ['--http=192.0.2.1:8001', '--http-open'],
      '192.0.2.1, which is no address of this machine',
    ],
    [() => ['--member=a=192.0.2.1:7001,a:8001', secret()], 'look for a at'],
    [() => [`--data=${saved('')}/data`], 'rxraft.toml is a file'],
    [() => ['--existing'], 'needs the data of an earlier start'],
    [
      () => [`--access-file=${saved(ACCESS)}`, '--clients=127.0.0.1:9001'],
      "does not obey '--access-file': every process on this machine may read and write",
    ],
    [
      () => [`--access-file=${saved(ACCESS)}`, secret().replace('--', '--clients-')],
      "bypasses '--access-file': every client with that secret",
    ],
  ])('warns about what fails here or between machines: %#', async (flags, warning) => {
    const { code, err } = await rxraft('config', 'check', saved(TOML), ...flags())
    expect([code, err]).toEqual([0, expect.stringContaining(warning)])
  })

  it.each([
    ['ACCESS', 'did you mean RXRAFT_ACCESS_FILE?'],
    ['CONFIG_FILE', 'did you mean RXRAFT_CONFIG?'],
    ['DATA_DIR', 'did you mean RXRAFT_DATA?'],
  ])('refuses the misspelt RXRAFT_%s', async (name, advice) => {
    vi.stubEnv(`RXRAFT_${name}`, 'x')
    expect(await rxraft('config', 'check', saved(TOML))).toMatchObject({
      code: 2,
      err: expect.stringContaining(`RXRAFT_${name} names no option: ${advice}`) as string,
    })
  })

  it('names a variable with a wrong value', async () => {
    vi.stubEnv('RXRAFT_HTTP', ':8001')
    expect((await rxraft('config', 'check', saved(TOML))).err).toContain('error: RXRAFT_HTTP: ')
  })

  it('warns about an unknown variable, and not about those of Kubernetes', async () => {
    for (const name of ['CERTIFICATE', 'PORT', 'SERVICE_HOST', 'HTTP_PORT_8001_TCP', 'TOKEN'])
      vi.stubEnv(`RXRAFT_${name}`, '9')
    expect(await rxraft('config', 'check', saved(TOML))).toMatchObject({
      code: 0,
      err: "warning: RXRAFT_CERTIFICATE has no effect: see 'rxraft serve --help'\n",
    })
  })
})

describe('a file is read as its writer meant it, or refused with the cause', () => {
  const toml = (data: string) => TOML.replace('"data"', data)
  const json = (data: string) =>
    `{ "id": "a", "data": ${data}, "listen": "127.0.0.1:7001", "http": "127.0.0.1:8001", "member": ["${A}"] }`
  const refusal = async (...args: string[]) => (await rxraft('config', 'check', ...args)).err

  describe.each([
    ['TOML', toml],
    ['JSON', json],
  ])('in %s', (_, fileWith) => {
    it.each(['C:\\temp\\rxraft', 'C:\\Users\\a', 'C:\\x64', '.\\backup', '\\\\nas\\raft', 'D:\\'])(
      'the path %s is refused for its backslash',
      async (path) => {
        expect(await refusal(saved(fileWith(`"${path}"`), 'config'))).toContain('a backslash')
      },
    )

    it.each([
      ['"a\\\\temp"', 'a\\temp'],
      ['"M\\u00fcller"', 'Müller'],
      ['"Müller"', 'Müller'],
    ])('the path %s is read', async (data, path) => {
      expect((await optionsOf(saved(fileWith(data), 'config'))).data).toContain(path)
    })
  })

  it.each([
    ['"C:\\data"', 'quotes'],
    ['caf\ufffd', 'bytes'],
  ])('a variable with the path %s is refused', async (path, cause) => {
    vi.stubEnv('RXRAFT_DATA', path)
    expect(await refusal(saved(TOML))).toContain(`RXRAFT_DATA: the value has ${cause}`)
  })
})
