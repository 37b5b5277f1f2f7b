import { firstValueFrom } from 'rxjs'
import { admin } from 'rxraft/admin'
import { metrics, prometheusText } from 'rxraft/metrics'
import { expect, it } from 'vitest'
import { ask, containing } from '../../kv/support.ts'
import { counter } from '../replica/support.ts'
import { eventually } from '../../../tools/rig/eventually.ts'
import { mailingCluster } from './blockedConsumer.ts'
import { cli, headers, served, token, urlOf } from './support.ts'

type Urls = [leader: string, follower: string, witness: string]

const says = (text: string, code = 0) => ({ code, text: containing(text) })

it('an operator sees a paused consumer at any server, and skips or retries its commit', async () => {
  const { pauseAt, handled, poison } = mailingCluster()
  const { nodes, index } = await pauseAt(13)
  const [, follower, witness] = (await Promise.all(nodes.map(urlOf))) as Urls
  await nodes[0]!.apply(1)

  const text = prometheusText(await firstValueFrom(metrics(nodes[0]!)))
  expect(text.match(/^rxraft_consumer.*/gm)).toEqual([
    `rxraft_consumer_position{consumer="mailer"} ${index - 1}`,
    'rxraft_consumer_lag_commits{consumer="mailer"} 2',
    'rxraft_consumer_blocked{consumer="mailer",reason="paused"} 1',
    'rxraft_consumer_blocked{consumer="mailer",reason="behind"} 0',
  ])
  expect((await firstValueFrom(metrics(nodes[2]!))).consumers).toEqual([])
  expect(await cli(follower, 'status --check')).toEqual(says('Commits wait for mailer', 4))
  const { text: list } = await cli(witness, 'consumers')
  expect(list).toMatch(new RegExp(`^mailer +paused +${index - 1} +2$`, 'm'))
  expect(list).toContain(`rxraft consumers skip mailer ${index}`)

  expect(await cli(follower, 'consumers retry mail')).toEqual(says('one of mailer', 1))
  const tooFar = `consumers skip mailer ${index + 1}`
  expect(await cli(follower, tooFar)).toEqual(says('nothing was skipped', 1))
  expect(await cli(follower, `${tooFar}000 --force`)).toEqual(says('the log has reached', 1))
  expect(await cli(witness, `consumers skip mailer ${index}`)).toEqual(says('mailer goes on'))
  await eventually(() => nodes[0]!.consumerStatus()[0]!.lag === 0)
  expect(handled).toEqual([1])

  const second = await pauseAt(14)
  poison.clear()
  const urls = await Promise.all(second.nodes.map(urlOf))
  expect(await cli(urls[1]!, 'consumers retry mailer')).toEqual(says('mailer goes on'))
  await eventually(() => handled.includes(14))
})

it('a consumer that is behind cannot be retried, and only an admin skips', async () => {
  const { restart, handled } = mailingCluster({ maxConsumerLagBytes: 1, snapshotTailBytes: 0 })
  const [first] = restart()
  await first!.apply(1)
  await eventually(() => first!.consumerStatus()[0]?.lag === 0)
  const [idle] = restart(counter, { consumes: false })
  for (const command of [2, 3]) await idle!.apply(command)
  await firstValueFrom(idle!.snapshot())
  await eventually(() => idle!.consumerStatus()[0]!.state === 'behind')
  await idle!.apply(4)
  const [leader] = restart()
  await leader!.ready()
  const readToken = 'a-token-that-only-reads'
  const url = await served(admin(leader!, { token, readToken }))
  const reader = { authorization: `Bearer ${readToken}` }
  const skip = async (sent: object, shown: Record<string, string> = headers) => {
    const init = { method: 'POST', headers: shown, body: JSON.stringify(sent) }
    return (await ask(url, '/consumers/skip', init)).status
  }

  const [status] = leader!.consumerStatus()
  if (status?.state !== 'behind') return expect.fail(JSON.stringify(status))
  const listed = await ask(url, '/consumers', { headers: reader })
  expect(JSON.parse(listed.text)).toEqual({ consumers: [status] })
  expect(await cli(url, 'consumers retry mailer')).toEqual(says('a retry changes nothing', 1))
  const right = { name: 'mailer', index: status.blockedAt }
  expect(await skip(right, reader)).toBe(403)
  for (const wrong of [{ index: undefined }, { index: '1' }, { name: 1 }, { all: true }])
    expect(await skip({ ...right, ...wrong })).toBe(400)
  expect(await skip(right)).toBe(200)
  await eventually(() => handled.includes(4))
})
