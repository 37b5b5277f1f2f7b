import { firstValueFrom } from 'rxjs'
import { describe, expect, it } from 'vitest'
import { clientClusterName } from '../../../adapters/client/protocol/codes.ts'
import { AuthenticationFailed } from '../../../adapters/client/protocol/errors.ts'
import { ConfigError } from '../../../lib/protocol/errors.ts'
import { authority } from '../transport/certificates.ts'
import { connectRawTls } from '../transport/rawClient.ts'
import { clientOf, HELLO, TestCluster } from './harness.ts'

const secret = 'a secret that is long enough'

describe('a shared secret', () => {
  it('a client with the right secret is accepted', async () => {
    const client = (await TestCluster.open('abc', { secret })).client({ secret })
    expect(await firstValueFrom(client.propose(2))).toMatchObject({ result: 'counted to 2' })
  })

  it.each([
    ['another secret', { secret: 'another that is long enough' }],
    ['another cluster', { secret, cluster: 'bank' }],
  ])('a client with %s is refused at once', async (_, options) => {
    const client = (await TestCluster.open('abc', { secret })).client(options)
    const refused = expect(firstValueFrom(client.propose(1))).rejects
    await refused.toBeInstanceOf(AuthenticationFailed)
    await refused.toMatchObject({ outcome: 'none', retryable: false })
    await expect(firstValueFrom(client.query('count'))).rejects.toBeInstanceOf(AuthenticationFailed)
    await expect(firstValueFrom(client.commits(1))).rejects.toBeInstanceOf(AuthenticationFailed)
  })

  it('a client without the secret can read nothing that a server sends', async () => {
    const sites = await TestCluster.open('a', { secret })
    const client = sites.client({ timeout: 200 })
    await expect(firstValueFrom(client.propose(1))).rejects.toMatchObject({
      code: 'unreachable',
      outcome: 'none',
      message: expect.stringContaining('closed the connection') as string,
    })
  })

  it('the secret for clients does not open the port for peers', () => {
    expect(clientClusterName('shop')).not.toBe('shop')
  })

  it('a secret is required for addresses on other machines', () => {
    expect(() => clientOf({ servers: ['10.0.0.1:9001'] })).toThrow(ConfigError)
    expect(() => clientOf({ servers: [] })).toThrow('servers is []: it should be addresses')
  })
})

describe('certificates', () => {
  const { issue } = authority()
  const open = (ids: string) =>
    TestCluster.open(ids, (id) => ({ tls: issue([`raft://shop/${id}`]) }))
  const alice = issue(['raft://shop%2Fclients/alice'])

  it("a client with a client's certificate is accepted", async () => {
    const client = (await open('abc')).client({ tls: alice })
    expect(await firstValueFrom(client.propose(2))).toMatchObject({ result: 'counted to 2' })
  })

  it.each([
    ['a server', issue(['raft://shop/a'])],
    ['another cluster', issue(['raft://bank%2Fclients/alice'])],
    ['two clients', issue(['raft://shop%2Fclients/alice', 'raft://shop%2Fclients/bob'])],
  ])("a certificate of %s is not accepted as a client's", (_, tls) => {
    const wrong = () => clientOf({ servers: ['127.0.0.1:1'], tls })
    expect(wrong).toThrow(ConfigError)
    expect(wrong).toThrow('tls.cert is "not a certificate of a client"')
  })

  it("a client's certificate is not accepted as a server's", async () => {
    await expect(TestCluster.open('a', { tls: alice })).rejects.toMatchObject({
      option: 'tls.cert',
    })
  })

  it("client and server refuse each other's certificate if their authorities differ", async () => {
    const sites = await open('abc')
    const own = authority()
    for (const ca of [own.ca, alice.ca]) {
      const client = sites.client({ tls: { ...own.issue(['raft://shop%2Fclients/alice']), ca } })
      await expect(firstValueFrom(client.propose(1))).rejects.toBeInstanceOf(AuthenticationFailed)
    }
    const said = sites.all.flatMap(({ notices }) => notices.map(({ message }) => message))
    expect(said).toContainEqual(expect.stringContaining('its certificate is refused'))
  })

  it.each([
    ['no certificate', {}, /its certificate is refused/],
    [
      "a server's certificate",
      issue(['raft://shop/a']),
      /its certificate belongs to nobody in this cluster, not to a client of this cluster/,
    ],
  ])(
    'a client with %s is told why it is refused',
    async (_, { cert, key }: Partial<typeof alice>, said) => {
      const [site] = (await open('a')).all
      const stranger = await connectRawTls(site!.address, {
        ...(cert && { cert: String(cert), key: String(key) }),
      })
      stranger.sendHello(HELLO)
      expect(await stranger.refused()).toMatch(said)
    },
  )

  it('a client cannot use another name than that in its certificate', async () => {
    const [site] = (await open('a')).all
    const { cert, key } = alice as { readonly cert: string; readonly key: string }
    const stranger = await connectRawTls(site!.address, { cert, key })
    stranger.sendHello({ ...HELLO, from: 'bob' })
    expect(await stranger.refused()).toBe(
      '\0it says that it is "bob", but it has proved to be "alice"',
    )
  })
})

it("without TLS, a client of another cluster is refused by the cluster's name", async () => {
  const client = (await TestCluster.open('a')).client({ cluster: 'bank' })
  await expect(firstValueFrom(client.propose(1))).rejects.toThrow(
    'it asks for cluster "bank/clients", and this is "shop/clients"',
  )
})
